#include "actors/modes/factory.hpp"

#include "actors/modes/causal/causal_requests.hpp"
#include "actors/modes/eventual/eventual_requests.hpp"
#include "actors/modes/eventual/eventual_rules.hpp"
#include "actors/modes/strong/strong_requests.hpp"
#include "actors/modes/strong/strong_rules.hpp"

namespace crema {

std::unique_ptr<request_mode> make_request_mode(protocol::bucket_mode mode, operation_context& context) {
  switch (mode) {
  case protocol::bucket_mode::eventual:
    return std::make_unique<eventual_requests>(context);
  case protocol::bucket_mode::strong:
    return std::make_unique<strong_requests>(context);
  case protocol::bucket_mode::causal:
    return std::make_unique<causal_requests>(context);
  }
  return nullptr;
}

std::unique_ptr<partition_rules> make_partition_rules(protocol::bucket_mode mode, shard_context context) {
  switch (mode) {
  case protocol::bucket_mode::eventual:
  case protocol::bucket_mode::causal: // Its replicas do the same, with what sessions need in the data.
    return std::make_unique<eventual_rules>(context);
  case protocol::bucket_mode::strong:
    return std::make_unique<strong_rules>(context);
  }
  return nullptr;
}

std::string fault_of_script(const std::string& script) { return fault_in_lua(script); }

} // namespace crema
