// ACL: users and what they may do. The cluster agrees on them (protocol/topology/user_change.hpp).
#include "base/whole_number.hpp"
#include "gateway/acl/rights.hpp"
#include "gateway/resp/command_facts.hpp"
#include "gateway/resp/commands.hpp"

#include <fmt/format.h>
#include <openssl/rand.h>

#include <algorithm>
#include <utility>

namespace crema::gateway::resp {

namespace {

constexpr int64_t genpass_bits_max = 4096;
constexpr int64_t genpass_bits = 256;
constexpr size_t log_shown = 10;

void write_selector(writer& out, const acl::selector& x) {
  out.bulk("commands");
  out.bulk(words_of_commands(x));
  out.bulk("keys");
  out.bulk(words_of_keys(x));
  out.bulk("channels");
  out.bulk(words_of_channels(x));
  out.bulk("buckets");
  out.bulk(words_of_buckets(x));
}

/// What `name` may do now, as it is stored; empty: nothing is.
std::string stored_words(const conversation& self, const std::string& name) {
  const auto& stored = self.env().view().stored;
  auto found = stored.find(name);
  return found == stored.end() ? "" : found->second;
}

/// Slow, if there are passwords among the words.
users_wanted changed_user(const std::string& name, const std::string& before, const std::vector<std::string>& words) {
  auto is_default = name == acl::user_table::default_name;
  auto who = acl::from_words(name, before.empty() && is_default ? acl::user_table::default_words : before);
  for (const auto& word : words)
    if (auto why = acl::change(who, word))
      return {{}, "Error in ACL SETUSER modifier '" + word.substr(0, 128) + "': " + *why};
  auto after = acl::to_words(who);
  if (acl::to_words(acl::from_words(name, after)) != after)
    return {{}, "Error in ACL SETUSER: these rules cannot be stored; a pattern in a selector must not end with ')'"};
  if (after == before)
    return {};
  return {{{name, before, std::move(after)}}, {}};
}

void change_user(call& c, std::string name, std::vector<std::string> words) {
  auto before = stored_words(c.self, name);
  c.self.ask_users([name = std::move(name), before = std::move(before),
                    words = std::move(words)] { return changed_user(name, before, words); },
                   shape::set_ok);
}

bool is_user_name(std::string_view name) {
  return !name.empty() && name.find_first_of(std::string_view(" \0\r\n\t", 5)) == std::string_view::npos;
}

} // namespace

void acl_setuser(call& c) {
  auto joined = acl::join_parentheses({c.args.begin() + 3, c.args.end()});
  if (auto* why = std::get_if<std::string>(&joined))
    return c.reply.error("ERR " + *why);
  if (!is_user_name(c.args[2]))
    return c.reply.error("ERR Usernames can't contain spaces or null characters");
  change_user(c, std::string{c.args[2]}, std::get<std::vector<std::string>>(std::move(joined)));
}

void require_password(call& c, std::string password) {
  auto words = password.empty() ? std::vector<std::string>{"nopass"}
                                : std::vector<std::string>{"resetpass", ">" + std::move(password)};
  change_user(c, std::string{acl::user_table::default_name}, std::move(words));
}

void acl_deluser(call& c) {
  users_wanted wanted;
  for (auto name = c.args.begin() + 2; name != c.args.end(); ++name) {
    if (*name == acl::user_table::default_name)
      return c.reply.error("ERR The 'default' user cannot be removed");
    auto known =
        std::any_of(wanted.changes.begin(), wanted.changes.end(), [&](const auto& x) { return x.name == *name; });
    if (auto before = stored_words(c.self, std::string{*name}); !before.empty() && !known)
      wanted.changes.push_back({std::string{*name}, std::move(before), {}});
  }
  auto count = std::to_string(wanted.changes.size());
  c.self.ask_users([wanted = std::move(wanted)] { return wanted; }, shape::integer, std::move(count));
}

void acl_getuser(call& c) {
  auto who = c.self.env().view().users->find(c.args[2]);
  if (who == nullptr)
    return c.reply.null();
  c.reply.map(7);
  c.reply.bulk("flags");
  c.reply.set(who->needs_no_password ? 2 : 1);
  c.reply.bulk(who->enabled ? "on" : "off");
  if (who->needs_no_password)
    c.reply.bulk("nopass");
  c.reply.bulk("passwords");
  c.reply.array(who->passwords.size());
  for (const auto& x : who->passwords)
    c.reply.bulk(x);
  write_selector(c.reply, who->selectors.front());
  c.reply.bulk("selectors");
  c.reply.array(who->selectors.size() - 1);
  for (auto x = who->selectors.begin() + 1; x != who->selectors.end(); ++x) {
    c.reply.map(4);
    write_selector(c.reply, *x);
  }
}

void acl_list(call& c) {
  const auto& all = c.self.env().view().users->all();
  c.reply.array(all.size());
  for (const auto& [name, who] : all)
    c.reply.bulk("user " + name + " " + to_words(*who));
}

void acl_users(call& c) {
  const auto& all = c.self.env().view().users->all();
  c.reply.array(all.size());
  for (const auto& [name, who] : all)
    c.reply.bulk(name);
}

void acl_whoami(call& c) { c.reply.bulk(c.self.user()->name); }

void acl_cat(call& c) {
  if (c.args.size() > 3)
    return wrong_arity(c, c.spec.name);
  std::vector<std::string_view> names;
  if (c.args.size() == 2) {
    names = all_categories();
  } else {
    auto wanted = to_lower(c.args[2].substr(0, 32));
    if (!is_category(wanted) || wanted == "all")
      return c.reply.error("ERR Unknown category '" + std::string(c.args[2].substr(0, 128)) + "'");
    for (const auto& x : every_command()) {
      auto categories = split(facts_of(x).categories);
      if (std::find(categories.begin(), categories.end(), wanted) != categories.end())
        names.push_back(x.name);
    }
  }
  c.reply.array(names.size());
  for (auto name : names)
    c.reply.bulk(name);
}

void acl_genpass(call& c) {
  int64_t bits = genpass_bits;
  if (c.args.size() > 3)
    return wrong_arity(c, c.spec.name);
  if (c.args.size() == 3 && !parse_integer(c, c.args[2], bits))
    return;
  if (bits <= 0 || bits > genpass_bits_max)
    return c.reply.error("ERR ACL GENPASS argument must be the number of bits for the output password, a positive "
                         "number up to " +
                         std::to_string(genpass_bits_max));
  std::vector<unsigned char> random(static_cast<size_t>((bits + 7) / 8));
  if (RAND_bytes(random.data(), static_cast<int>(random.size())) != 1)
    return c.reply.error("ERR the system has no random numbers");
  std::string text;
  for (auto x : random)
    text += fmt::format("{:02x}", x);
  c.reply.bulk(text.substr(0, static_cast<size_t>((bits + 3) / 4)));
}

void acl_dryrun(call& c) {
  auto who = c.self.env().view().users->find(c.args[2]);
  if (who == nullptr)
    return c.reply.error("ERR User '" + std::string(c.args[2].substr(0, 128)) + "' not found");
  std::vector<std::string_view> args(c.args.begin() + 3, c.args.end());
  const auto* spec = find_command(args);
  if (spec == nullptr)
    return c.reply.error("ERR Command '" + std::string(args.front().substr(0, 128)) + "' not found");
  if (!arity_fits(*spec, args.size()))
    return wrong_arity(c, spec->name);
  auto found = acl::judge(*who, *spec, args, c.self.bucket().name);
  if (found.why == acl::denial::none)
    return c.reply.ok();
  c.reply.bulk(found.why == acl::denial::key
                   ? "This user has no permissions to access the '" + found.what + "' key"
                   : "This" + acl::in_words(found).substr(std::string_view("NOPERM this").size()));
}

void acl_log(call& c) {
  auto& denials = c.self.env().denials;
  if (c.args.size() > 3)
    return wrong_arity(c, c.spec.name);
  if (c.args.size() == 3 && same_word(c.args[2], "reset")) {
    denials.clear();
    return c.reply.ok();
  }
  int64_t count = log_shown;
  if (c.args.size() == 3 && !parse_integer(c, c.args[2], count))
    return;
  auto entries = denials.newest(static_cast<size_t>(std::max<int64_t>(count, 0)));
  auto now = c.self.env().now_ms();
  c.reply.array(entries.size());
  for (const auto& x : entries) {
    c.reply.map(7);
    c.reply.bulk("count");
    c.reply.integer(static_cast<int64_t>(x.count));
    const std::pair<std::string_view, std::string> fields[] = {
        {"reason", x.reason},
        {"context", x.in_transaction ? "multi" : "toplevel"},
        {"object", x.object},
        {"username", x.user},
        {"age-seconds", fmt::format("{:.3f}", static_cast<double>(now - std::min(x.at_ms, now)) / 1000)},
        {"client-info", x.client}};
    for (const auto& [name, value] : fields) {
      c.reply.bulk(name);
      c.reply.bulk(value);
    }
  }
}

/// Each change is on the disks of a majority before it is answered.
void acl_save(call& c) { c.reply.ok(); }

/// All nodes go by what was agreed last.
void acl_load(call& c) { c.reply.ok(); }

} // namespace crema::gateway::resp
