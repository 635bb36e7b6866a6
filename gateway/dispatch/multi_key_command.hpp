// A command on several keys of an eventual or causal bucket. It takes one request per key, and is not atomic.
#pragma once

#include "gateway/dispatch/call.hpp"

namespace crema::gateway::resp {

/// The most requests that one command has in flight.
constexpr size_t keys_in_flight_max = 128;

/// @param each the request for every key, without the key and the value.
result<void> run_on_each_key(call& c, client_request each);

/// Makes one write of the values of several keys.
class write_of_reads {
public:
  virtual ~write_of_reads() = default;
  /// Receives each value that exists, in any order. A causal session may read a key more than once.
  virtual void add(const client_value& value) = 0;
  /// A request whose reply is the encoded reply to the command. The text of a failure is the error reply.
  virtual result<client_request> request() = 0;
};
/// Reads each key but the first, and then sends the write.
result<void> write_after_reads(call& c, client_request each, std::unique_ptr<write_of_reads> write);

/// The size of a read for the pipeline's window. It includes the work that each member of a collection causes.
size_t weight_of_read(const client_reply& reply);

/// Runs a read-only command on what quorums returned. A command that takes more than about 20 ms starts again on
/// another thread, and the completion must then pass its next reply to write_long_read().
/// @param values by the position of their key in `args`; nothing if the key does not exist.
/// @returns true if the reply has been written.
bool run_on_values(completion& done, commands::arguments args, std::vector<std::optional<client_value>> values);
/// Writes the reply if it comes from that other thread. @returns whether it does.
bool write_long_read(completion& done);

} // namespace crema::gateway::resp
