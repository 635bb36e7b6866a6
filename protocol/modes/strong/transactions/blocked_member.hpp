// Registers a client whose blocking command has found nothing, at the partitions that its attempt has locked.
#pragma once

#include "protocol/modes/strong/transactions/fetched_records.hpp"

namespace crema::protocol::strong {

class blocked_member {
public:
  /// Adds the client to the next queries. @pre its ticket has an order.
  blocked_member(remote_waiter waiter, const commands::blocked_on& wait, fetched_records& records);
  /// The client's wait_registration. @pre those queries have been answered.
  reply to_reply(const fetched_records& records) const;

private:
  wait_ticket ticket_;
  wait_registration registration_;
};

} // namespace crema::protocol::strong
