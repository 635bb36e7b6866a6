#include "messages/register.hpp"

#include <type_traits>
#include <typeindex>
#include <unordered_map>
#include <utility>

namespace crema {

namespace {

template <class T, class = void>
struct has_version : std::false_type {};
template <class T>
struct has_version<T, std::void_t<decltype(T::version)>> : std::true_type {};

using version_readers = std::unordered_map<std::type_index, uint16_t (*)(const caf::message&)>;

template <class T>
void add_reader(version_readers& readers) {
  if constexpr (has_version<T>::value)
    readers[typeid(T)] = [](const caf::message& message) -> uint16_t { return message.get_as<T>(0).version; };
}

template <size_t... I>
version_readers readers_of(std::index_sequence<I...> /*ids*/) {
  version_readers readers;
  (add_reader<typename caf::type_by_id<caf::id_block::crema::begin + I>::type>(readers), ...);
  return readers;
}

} // namespace

void register_messages(caf::actor_system_config& config) { config.add_message_types<caf::id_block::crema>(); }

std::optional<uint16_t> version_of(const caf::message& message) {
  constexpr auto count = caf::id_block::crema::end - caf::id_block::crema::begin;
  static const auto readers = readers_of(std::make_index_sequence<count>{});
  const auto* type = message.empty() ? nullptr : message.type(0).second; // CAF's own types have only a number.
  auto reader = type != nullptr ? readers.find(*type) : readers.end();
  return reader != readers.end() ? std::optional{reader->second(message)} : std::nullopt;
}

} // namespace crema
