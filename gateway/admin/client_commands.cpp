// CLIENT: this connection, and the others of this node.
#include "base/whole_number.hpp"
#include "gateway/resp/commands.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <vector>

namespace crema::gateway::resp {

namespace {

using client = client_list::client;

// Names are shown in CLIENT LIST, one client a line and one field a word.
bool printable(std::string_view text) {
  return std::all_of(text.begin(), text.end(), [](char x) { return x > ' ' && x <= '~'; });
}

/// As Redis: P if it listens to channels, x within MULTI, N if there is nothing to tell.
std::string_view flags_of(const client& x) {
  return x.info.channels + x.info.patterns > 0 ? "P" : x.activity.queued != client_activity::not_queuing ? "x" : "N";
}

} // namespace

/// The fields of Redis 7.0 in its order, and those of the library. What there is not here is 0: subscriptions, and
/// buffers that a connection holds while it is idle.
std::string client_line(const client_list::client& x, const environment& env) {
  const auto& info = x.info;
  const auto& now = x.activity;
  auto since = [](uint64_t then, uint64_t today, uint64_t unit) { return today > then ? (today - then) / unit : 0; };
  auto queued = now.queued == client_activity::not_queuing ? -1 : static_cast<int64_t>(now.queued);
  auto line = fmt::format("id={} addr={} laddr={} fd={} name={}", info.id, info.address, info.local_address,
                          info.descriptor, info.name);
  line += fmt::format(" age={} idle={} flags={} db={}", since(info.connected_at_ms, env.now_ms(), 1000),
                      since(now.last_us, env.steady_us(), 1'000'000), flags_of(x), info.db);
  line += fmt::format(" sub={} psub={} ssub=0 multi={} qbuf={} qbuf-free=0 argv-mem=0 multi-mem=0", info.channels,
                      info.patterns, queued, now.input_bytes);
  line +=
      fmt::format(" rbs={0} rbp={0} obl={1} oll=0 omem={2} tot-mem={3} events={4}", now.output_memory, now.output_bytes,
                  now.waiting_bytes, sizeof(conversation) + now.memory(), now.output_bytes > 0 ? "rw" : "r");
  line += fmt::format(" cmd={} user={} redir=-1 resp={}", now.last != nullptr ? now.last->name : "NULL", info.user,
                      info.resp3 ? 3 : 2);
  return line + " lib-name=" + info.library + " lib-ver=" + info.library_version + "\n";
}

namespace {

/// @returns false with the error written.
bool check_type(call& c, std::string_view type) {
  constexpr std::string_view types[] = {"normal", "master", "replica", "slave", "pubsub"};
  if (std::any_of(std::begin(types), std::end(types), [&](auto x) { return same_word(type, x); }))
    return true;
  c.reply.error("ERR Unknown client type '" + std::string(type.substr(0, 128)) + "'");
  return false;
}

/// Of CLIENT KILL.
struct choice {
  std::optional<uint64_t> id;
  std::string_view address, local_address;
  bool nobody = false; ///< A type of client that there is not.
  bool skip_me = true;

  bool fits(const client_info& x, uint64_t me) const {
    return !nobody && (!id || *id == x.id) && (address.empty() || address == x.address) &&
           (local_address.empty() || local_address == x.local_address) && !(skip_me && x.id == me);
  }
};

/// @returns false with the error written.
bool parse_choice(call& c, choice& wanted) {
  for (size_t i = 2; i < c.args.size(); i += 2) {
    if (i + 1 == c.args.size())
      return syntax_error(c), false;
    auto option = to_lower(c.args[i].substr(0, 16));
    auto value = c.args[i + 1];
    if (option == "id") {
      auto id = protocol::to_integer(value);
      if (!id || *id < 1)
        return c.reply.error("ERR client-id should be greater than 0"), false;
      wanted.id = static_cast<uint64_t>(*id);
    } else if (option == "type") {
      if (!check_type(c, value))
        return false;
      wanted.nobody = wanted.nobody || !same_word(value, "normal");
    } else if (option == "addr") {
      wanted.address = value;
    } else if (option == "laddr") {
      wanted.local_address = value;
    } else if (option == "user") {
      if (value != "default")
        return c.reply.error("ERR No such user '" + std::string(value.substr(0, 128)) + "'"), false;
    } else if (option == "skipme" && (same_word(value, "yes") || same_word(value, "no"))) {
      wanted.skip_me = same_word(value, "yes");
    } else {
      return syntax_error(c), false;
    }
  }
  return true;
}

/// @returns how many.
size_t close_those(call& c, const choice& wanted) {
  auto me = c.self.info().id;
  std::vector<uint64_t> ids;
  for (const auto& x : c.self.env().clients.all())
    if (wanted.fits(x.info, me))
      ids.push_back(x.info.id);
  auto count = ids.size();
  if (auto own = std::find(ids.begin(), ids.end(), me); own != ids.end()) {
    ids.erase(own);
    c.self.close_after_reply();
  }
  c.self.env().clients.kill(ids);
  if (!ids.empty())
    c.self.env().close_clients(ids);
  return count;
}

/// CLIENT LIST [TYPE type] [ID id ...]. @returns false with the error written.
bool choose_clients(call& c, std::vector<client>& all) {
  if (c.args.size() == 2)
    return true;
  if (c.args.size() == 4 && same_word(c.args[2], "type")) {
    if (!check_type(c, c.args[3]))
      return false;
    if (!same_word(c.args[3], "normal")) // There are no others.
      all.clear();
    return true;
  }
  if (c.args.size() == 3 || !same_word(c.args[2], "id"))
    return syntax_error(c), false;
  std::vector<uint64_t> ids;
  for (size_t i = 3; i < c.args.size(); ++i) {
    auto id = protocol::to_integer(c.args[i]);
    if (!id)
      return c.reply.error("ERR Invalid client ID"), false;
    ids.push_back(static_cast<uint64_t>(*id));
  }
  auto unwanted = [&](const auto& x) { return std::find(ids.begin(), ids.end(), x.info.id) == ids.end(); };
  all.erase(std::remove_if(all.begin(), all.end(), unwanted), all.end());
  return true;
}

} // namespace

bool check_name(call& c, std::string_view name) {
  if (printable(name))
    return true;
  c.reply.error("ERR Client names cannot contain spaces, newlines or special characters.");
  return false;
}

void set_name(conversation& self, std::string_view name) {
  self.info().name = name;
  self.publish();
}

void take_switch(call& c) {
  same_word(c.args[2], "on") || same_word(c.args[2], "off") ? c.reply.ok() : syntax_error(c);
}

void client_id(call& c) { c.reply.integer(static_cast<int64_t>(c.self.info().id)); }

void client_getname(call& c) { c.self.info().name.empty() ? c.reply.null() : c.reply.bulk(c.self.info().name); }

void client_setname(call& c) {
  if (!check_name(c, c.args[2]))
    return;
  set_name(c.self, c.args[2]);
  c.reply.ok();
}

void client_setinfo(call& c) {
  auto attribute = to_lower(c.args[2].substr(0, 16));
  if (attribute != "lib-name" && attribute != "lib-ver")
    return c.reply.error("ERR Unrecognized option '" + std::string(c.args[2].substr(0, 128)) + "'");
  if (!printable(c.args[3]))
    return c.reply.error("ERR " + attribute + " cannot contain spaces, newlines or special characters.");
  (attribute == "lib-name" ? c.self.info().library : c.self.info().library_version) = c.args[3];
  c.self.publish();
  c.reply.ok();
}

void client_describe(call& c) { c.reply.verbatim(client_line({c.self.info(), c.self.activity()}, c.self.env())); }

void client_show(call& c) {
  c.self.show_activity();
  auto all = c.self.env().clients.all();
  if (!choose_clients(c, all))
    return;
  std::string lines;
  for (const auto& x : all)
    lines += client_line(x, c.self.env());
  c.reply.verbatim(lines);
}

void client_kill(call& c) {
  choice wanted;
  if (c.args.size() == 3) { // The old form.
    wanted.address = c.args[2];
    wanted.skip_me = false;
    return close_those(c, wanted) > 0 ? c.reply.ok() : c.reply.error("ERR No such client");
  }
  if (parse_choice(c, wanted))
    c.reply.integer(static_cast<int64_t>(close_those(c, wanted)));
}

void client_reply_mode(call& c) {
  using replies = conversation::replies;
  if (same_word(c.args[2], "on")) {
    c.self.set_replies(replies::on);
    return c.reply.ok();
  }
  auto off = same_word(c.args[2], "off");
  if (!off && !same_word(c.args[2], "skip"))
    return syntax_error(c);
  c.self.set_replies(off ? replies::off : replies::skip_next);
}

void client_tracking(call& c) {
  same_word(c.args[2], "off") ? c.reply.ok() : c.reply.error("ERR client tracking is not available");
}

void client_trackinginfo(call& c) {
  c.reply.map(3);
  c.reply.bulk("flags");
  c.reply.set(1);
  c.reply.bulk("off");
  c.reply.bulk("redirect");
  c.reply.integer(-1);
  c.reply.bulk("prefixes");
  c.reply.array(0);
}

void client_getredir(call& c) { c.reply.integer(-1); }

void client_unblock(call& c) {
  int64_t id = 0;
  if (parse_integer(c, c.args[2], id))
    c.reply.integer(0);
}

void client_unpause(call& c) { c.reply.ok(); }

} // namespace crema::gateway::resp
