#include "commands/collections/plain_collection.hpp"

#include "commands/collections/hash_fields.hpp"
#include "commands/collections/sorted_set.hpp"

#include <algorithm>

namespace crema::commands {

namespace {

void fill_tree(tree empty, std::vector<tree::element>& elements, work_meter& meter) {
  meter.charge_items(elements.size());
  std::sort(elements.begin(), elements.end(), [](const auto& a, const auto& b) { return a.first < b.first; });
  if (!elements.empty())
    empty.append_all(elements);
}

} // namespace

std::string plain_collection::encode() const {
  std::string bytes;
  protocol::byte_writer out{bytes};
  out.varint(omitted);
  for (const auto& x : members) {
    out.bytes(x.name);
    out.bytes(x.value);
  }
  return bytes;
}

plain_collection plain_collection::decode(std::string_view bytes) {
  protocol::byte_reader in{bytes};
  plain_collection all{{}, in.varint()};
  while (in.ok() && in.left() > 0)
    all.members.push_back({in.bytes(), in.bytes()});
  return all;
}

void plain_collection::store(keyspace& keys, const std::string& key, value_type type, expiry_ms expires_at,
                             const std::vector<std::string_view>& named) const {
  std::vector<tree::element> elements, index;
  elements.reserve(members.size() + 1);
  auto add = [&](std::string_view name, std::string_view value) {
    keys.meter().charge(100 + (name.size() + value.size()) / 2);
    elements.emplace_back(member_key(name),
                          type == value_type::hash ? stored_field(elements.size(), value) : std::string{value});
    if (type == value_type::zset)
      index.push_back(sorted_set::index_element(name, sorted_set::score_in(value)));
  };
  for (const auto& x : members)
    add(x.name, x.value);
  if (omitted > 0) {
    std::string placeholder;
    auto is_placeholder = [&placeholder](const plain_member& x) { return x.name == placeholder; };
    while (std::binary_search(named.begin(), named.end(), placeholder) || any_of(members, is_placeholder))
      placeholder += '?';
    add(placeholder, type == value_type::zset ? sorted_set::stored_score(0) : "");
  }
  collection built{keys, key, type};
  if (type == value_type::hash)
    built.meta() = hash_meta{elements.size()}.encode();
  fill_tree(built.elements(), elements, keys.meter());
  fill_tree(built.index(), index, keys.meter());
  built.set_expiry(expires_at);
  built.save({});
}

std::string scratch_keys::new_tree_id() {
  std::string id;
  protocol::byte_writer{id}.varint(++trees_);
  return id;
}

} // namespace crema::commands
