#include "protocol/topology/bucket_change.hpp"

#include "protocol/topology/setting_table.hpp"

namespace crema::protocol {

namespace {

std::string to_words(const bucket_settings& x) {
  std::string text;
  auto add = [&text](const std::string& setting) { text += (text.empty() ? "" : ", ") + setting; };
  auto number = [&](const char* name, const std::optional<uint32_t>& value) {
    if (value)
      add(name + (" " + std::to_string(*value)));
  };
  auto add_rows = [&](unsigned scopes) {
    for_each_setting(scopes, [&](const auto& row) {
      if (const auto& value = x.*row.given)
        add(row.words(*value));
    });
  };
  if (x.n)
    add("n " + copies_in_words(*x.n));
  number("n_per_zone", x.n_per_zone);
  number("r", x.r);
  if (x.local_r.value_or(false))
    add("r local");
  number("w", x.w);
  if (x.local_w.value_or(false))
    add("w local");
  add_rows(scope::owner_quorums);
  add_rows(scope::strong);
  number("min_in_sync", x.min_in_sync);
  add_rows(scope::evicting);
  add_rows(scope::sharded);
  add_rows(scope::basic | scope::feed);
  return text;
}

} // namespace

std::string to_words(const create_bucket& x) {
  auto settings = to_words(x.settings);
  if (x.conflict != conflict_rule::lww)
    settings = word_of(x.conflict) + (settings.empty() ? "" : ", " + settings);
  if (x.mode != bucket_mode{})
    settings = word_of(x.mode) + (settings.empty() ? "" : ", " + settings);
  return "create bucket " + x.name + (settings.empty() ? "" : " (" + settings + ")");
}

std::string to_words(const set_bucket& x) { return "set bucket " + x.name + " to " + to_words(x.settings); }

std::string to_words(const drop_bucket& x) { return "drop bucket " + x.name; }

std::string to_words(const shard_bucket& x) {
  return "shard bucket " + x.name + (x.partitions ? " into " + std::to_string(*x.partitions) + " partitions" : "");
}

} // namespace crema::protocol
