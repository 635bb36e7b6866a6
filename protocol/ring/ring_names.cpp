#include "protocol/ring/ring_names.hpp"

#include "base/similar_names.hpp"

#include <map>

namespace crema::protocol {

namespace {

std::map<std::string_view, name_set> names_by_kind(const ring& x) {
  std::map<std::string_view, name_set> names;
  for (const auto& m : x.members)
    if (m.stays()) {
      names["node"].insert(m.name);
      names["zone"].insert(m.zone);
    }
  for (const auto& g : x.groups)
    names["group"].insert(g.name);
  for (const auto& b : x.buckets)
    names["bucket"].insert(b.name);
  for (const auto& [name, rules] : x.users)
    if (name.find_first_of("><#!") != 0) // `ACL SETUSER >password` names a user after a password.
      names["user"].insert(name);
  names["user"].insert("default");
  const std::string_view prefix = setting::library_prefix;
  for (const auto& [name, text] : x.settings)
    if (name.starts_with(prefix))
      names["library name"].emplace(name.substr(prefix.size()));
  return names;
}

} // namespace

std::vector<std::string> name_warnings(const ring& before, const ring& after) {
  std::vector<std::string> warnings;
  auto known = names_by_kind(before);
  for (const auto& [kind, names] : names_by_kind(after))
    if (names != known[kind])
      for (auto& warning : similar_name_warnings(kind, known[kind], names))
        warnings.push_back(std::move(warning));
  return warnings;
}

} // namespace crema::protocol
