// Commands in strong buckets: the primary of the partition runs them (protocol/modes/strong), here they are only sent
// there. A transaction is sent as a whole.
#include "base/types.hpp"
#include "gateway/resp/commands.hpp"
#include "protocol/ring/slot.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace crema::gateway::resp {

namespace strong = protocol::strong;

namespace {

key_list keys_of(const command& spec, const std::vector<std::string_view>& args) {
  key_list keys;
  auto last = spec.last_key < 0 ? args.size() : static_cast<size_t>(int{spec.last_key}) + 1;
  for (auto i = static_cast<size_t>(int{spec.first_key}); spec.first_key > 0 && i < last;
       i += static_cast<size_t>(int{spec.key_step}))
    keys.emplace_back(args[i]);
  return keys;
}

/// One primary can only carry out what concerns its own partition. @param first of the same transaction, if any.
bool check_keys(call& c, const key_list& keys, std::string_view first = {}) {
  for (auto key : keys) {
    if (!check_key(c, key))
      return false;
    if (first.empty()) {
      first = key;
    } else if (!c.self.bucket().in_one_partition && protocol::slot_of(key) != protocol::slot_of(first)) {
      c.reply.error("CROSSSLOT Keys in request don't hash to the same slot (give them one {tag}, or use a bucket with "
                    "\"transactions\": \"bucket\")");
      return false;
    }
  }
  return true;
}

size_t bytes_of(const std::vector<std::string_view>& args) {
  constexpr size_t beside_each = 40; // Its length, or the version of a watched key.
  size_t bytes = 0;
  for (auto argument : args)
    bytes += beside_each + argument.size();
  return bytes;
}

bool check_size(call& c, size_t bytes) {
  if (bytes > strong::exchange_bytes_max)
    c.reply.error("TOOBIG a command or transaction of more than " + std::to_string(strong::exchange_bytes_max) +
                  " bytes");
  return bytes <= strong::exchange_bytes_max;
}

void send_encoded(call& c, std::string what, bool only_looks, const key_list& keys, shape how) {
  client_request request;
  request.what = client_request::kind::run;
  request.bucket = c.self.bucket().id;
  request.key = keys.empty() ? "-" : keys.front();
  request.value = std::move(what);
  request.only_looks = only_looks;
  c.self.ask_primary(std::move(request), keys, how);
}

} // namespace

bool run_in_strong(call& c) {
  auto run_here = c.spec.first_key > 0 && c.spec.run != run_watch && c.spec.run != memory_usage && c.spec.group != "kv";
  run_here = run_here || c.spec.run == run_refused;
  if (!run_here && (c.spec.run == run_kv_get || c.spec.run == run_kv_put || c.spec.run == run_kv_del)) {
    c.reply.error("ERR " + std::string(c.spec.name) + " is for eventual buckets: values have no context here");
    return true;
  }
  if (!run_here)
    return false;
  if (!strong::is_command(c.spec.name)) {
    c.reply.error("ERR " + std::string(c.spec.name) + " is not there yet");
    return true;
  }
  for (auto argument : c.args)
    if (!check_value(c, argument))
      return true;
  send_to_primary(c, c.args, keys_of(c.spec, c.args));
  return true;
}

void send_request(call& c, const strong::request& what, const key_list& keys, shape how) {
  send_encoded(c, strong::encode(what), strong::only_looks(what), keys, how);
}

bool add_to_transaction(call& c, const std::vector<std::string_view>& args, const key_list& keys) {
  auto& t = c.self.current_transaction();
  auto bytes = t.bytes + bytes_of(args);
  if (!check_keys(c, keys, t.first_key) || !check_size(c, bytes))
    return false;
  t.bytes = bytes;
  if (t.first_key.empty() && !keys.empty())
    t.first_key = keys.front();
  return true;
}

void send_to_primary(call& c, const std::vector<std::string_view>& args, const key_list& keys) {
  auto& t = c.self.current_transaction();
  if (!t.open) {
    if (check_keys(c, keys) && check_size(c, bytes_of(args)))
      send_encoded(c, strong::encode_command(args), strong::only_looks(c.spec.name), keys, shape::strong);
  } else if (add_to_transaction(c, args, keys)) {
    t.commands.emplace_back(args.begin(), args.end());
    c.reply.simple("QUEUED");
  }
}

void ask_primary_for_size(call& c, std::string key) {
  if (check_key(c, key))
    send_request(c, {{{"exists", key}, {"strlen", key}}, true, {}}, {key}, shape::size_there);
}

void ask_primary_for_version(call& c, std::string key, bool with_value) {
  strong::request looks{{{"pexpiretime", key}, {"kv.versions", key}}, true, {}};
  if (with_value)
    looks.commands.push_back({"get", key});
  send_request(c, looks, {key}, shape::version_there);
}

void run_kv_snapshot(call& c) {
  const auto& bucket = c.self.bucket();
  if (!bucket.has_primaries())
    return run_refused(c);
  auto partitions = c.self.env().opts().partitions;
  int64_t number = 0;
  if (!parse_integer(c, c.args[1], number) || !check_size(c, bytes_of(c.args)))
    return;
  if (number < 0 || number >= (bucket.in_one_partition ? 1 : partitions))
    return c.reply.error("ERR there is no such partition");
  std::vector<std::string_view> args{c.args.begin() + 1, c.args.end()};
  args.front() = c.spec.name;
  client_request request;
  request.what = client_request::kind::run;
  request.bucket = bucket.id;
  request.key = "-";
  request.partition = bucket.in_one_partition ? bucket.partition_of({}, partitions) : static_cast<partition_id>(number);
  request.value = strong::encode_command(args);
  c.self.ask_primary(std::move(request), {}, shape::of_partition);
}

void write_strong(writer& out, const strong::reply& x) {
  switch (x.what) {
  case strong::reply::kind::nil:
    return out.null();
  case strong::reply::kind::status:
    return out.simple(x.text);
  case strong::reply::kind::error:
    return out.error(x.text);
  case strong::reply::kind::integer:
    return out.integer(x.number);
  case strong::reply::kind::bulk:
    return out.bulk(x.text);
  case strong::reply::kind::real:
    return out.real(x.text);
  case strong::reply::kind::big_number:
    return out.big_number(x.text);
  case strong::reply::kind::verbatim: {
    std::string_view text{x.text};
    return out.verbatim(text.substr(std::min<size_t>(4, text.size())), text.substr(0, 3));
  }
  case strong::reply::kind::published:
    return write_strong(out, x.items.front());
  case strong::reply::kind::array:
    out.array(x.items.size());
    break;
  case strong::reply::kind::set:
    out.set(x.items.size());
    break;
  case strong::reply::kind::map:
    out.map(x.items.size() / 2);
  }
  for (const auto& item : x.items)
    write_strong(out, item);
}

} // namespace crema::gateway::resp
