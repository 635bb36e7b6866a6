#include "commands/collections/collection.hpp"

namespace crema::commands {

collection::collection(keyspace& keys, std::string key, const entry& found)
    : keys_(&keys), key_(std::move(key)), type_(found.type), exists_(true), expires_at_(found.expires_at) {
  keys.meter().charge(150 + found.value.size() / 4);
  auto head = collection_head::decode(found.value);
  if (!head)
    abort_as_damaged();
  head_ = std::move(*head);
}

result<collection> collection::open(keyspace& keys, const std::string& key, value_type type) {
  CREMA_TRY(const auto* found, keys.find_as(key, type));
  return found != nullptr ? collection{keys, key, *found} : collection{keys, key, type};
}

void collection::save(std::string_view event) {
  auto stays = size() > 0 || type_ == value_type::stream;
  if (!stays && !exists_) { // The result of a STORE is empty.
    keys_->erase(key_);
    return;
  }
  std::optional<entry> saved;
  if (stays)
    saved = to_entry();
  exists_ ? keys_->update(key_, std::move(saved)) : keys_->change(key_, std::move(saved));
  exists_ = stays;
  if (!event.empty())
    keys_->notify(event_class_of(type_), event, key_);
  if (!stays)
    keys_->notify(event_class::generic, "del", key_);
}

} // namespace crema::commands
