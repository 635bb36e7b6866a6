// The Paxos messages between the nodes of an agreement.
#pragma once

#include "protocol/agreement/agreed_register.hpp"

#include <cstdint>
#include <string>

namespace crema::protocol {

struct agreement_message {
  /// On the wire: append only.
  enum class kind : uint8_t {
    prepare, ///< To a voter: promise to refuse lower ballots for `number`.
    propose, ///< To a voter: accept `value` for `number`.
    promise, ///< The answer to prepare, which may be a refusal.
    accept,  ///< The answer to propose, which may be a refusal.
    decided, ///< `value` was chosen for `number`, which is the newest that the sender knows.
    want,    ///< Asks for the receiver's value, if that is newer than `number`.
  };
  kind what = kind::want;
  uint64_t number = 0;
  ballot attempt;         ///< prepare, propose, promise, accept.
  std::string value;      ///< propose, decided.
  vote_answer answer;     ///< promise, accept.
  uint64_t directory = 0; ///< promise, accept: the data directory of the voter.
};

} // namespace crema::protocol
