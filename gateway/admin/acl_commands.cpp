// ACL: users and what they may do. The cluster agrees on them (protocol/topology/user_change.hpp).
#include "gateway/acl/rights.hpp"
#include "gateway/admin/shared.hpp"
#include "gateway/dispatch/requester.hpp"

#include <fmt/format.h>
#include <openssl/rand.h>

#include <algorithm>
#include <utility>

namespace crema::gateway::resp {

namespace {

constexpr int64_t genpass_bits_max = 4096;
constexpr int64_t genpass_bits = 256;
constexpr int64_t log_shown = 10;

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
std::string stored_words(const environment& env, const std::string& name) {
  const auto& stored = env.view().stored;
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

/// Later commands wait, because the change may concern what this client may do.
void update_users(call& c, std::function<users_wanted()> prepare, completion_fn complete) {
  c.requests.ask(c, user_update{std::move(prepare)}, std::move(complete));
  c.requests.in_flight().raise_barrier();
}

void change_user(call& c, std::string name, std::vector<std::string> words) {
  auto before = stored_words(c.env, name);
  update_users(
      c,
      [name = std::move(name), before = std::move(before), words = std::move(words)] {
        return changed_user(name, before, words);
      },
      reply_ok());
}

bool is_user_name(std::string_view name) {
  return !name.empty() && name.find_first_of(std::string_view(" \0\r\n\t", 5)) == std::string_view::npos;
}

result<void> acl_setuser(call& c) {
  auto joined = acl::join_parentheses({c.args.begin() + 3, c.args.end()});
  if (auto* why = std::get_if<std::string>(&joined))
    return fail("ERR " + *why);
  if (!is_user_name(c.args[2]))
    return fail("ERR Usernames can't contain spaces or null characters");
  for (auto word = c.args.begin() + 3; word != c.args.end(); ++word)
    if (c.env.facts().has_older_members() && acl::is_unknown_to_released_versions(*word))
      return commands::unfinished_upgrade(word->substr(0, 128));
  change_user(c, std::string{c.args[2]}, std::get<std::vector<std::string>>(std::move(joined)));
  return {};
}

result<void> acl_deluser(call& c) {
  users_wanted wanted;
  for (auto name = c.args.begin() + 2; name != c.args.end(); ++name) {
    if (*name == acl::user_table::default_name)
      return fail("ERR The 'default' user cannot be removed");
    auto known =
        std::any_of(wanted.changes.begin(), wanted.changes.end(), [&](const auto& x) { return x.name == *name; });
    if (auto before = stored_words(c.env, std::string{*name}); !before.empty() && !known)
      wanted.changes.push_back({std::string{*name}, std::move(before), {}});
  }
  auto count = static_cast<int64_t>(wanted.changes.size());
  update_users(
      c, [wanted = std::move(wanted)] { return wanted; },
      on_success([count](completion& done) { done.out.integer(count); }));
  return {};
}

void acl_getuser(call& c) {
  auto who = c.env.view().users->find(c.args[2]);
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
  const auto& all = c.env.view().users->all();
  c.reply.array(all.size());
  for (const auto& [name, who] : all)
    c.reply.bulk("user " + name + " " + to_words(*who));
}

void acl_users(call& c) {
  const auto& all = c.env.view().users->all();
  c.reply.array(all.size());
  for (const auto& [name, who] : all)
    c.reply.bulk(name);
}

void acl_whoami(call& c) { c.reply.bulk(c.client.user()->name); }

result<void> acl_cat(call& c) {
  if (c.args.size() > 3)
    return wrong_arity(c.spec.name);
  auto names = commands::all_categories();
  if (c.args.size() == 3) {
    auto wanted = to_lower(c.args[2].substr(0, 32));
    if (std::find(names.begin(), names.end(), wanted) == names.end())
      return fail("ERR Unknown category '" + std::string(c.args[2].substr(0, 128)) + "'");
    names.clear();
    for (const auto& x : every_command())
      if (x.is_in(wanted))
        names.push_back(x.name);
  }
  c.reply.array(names.size());
  for (auto name : names)
    c.reply.bulk(name);
  return {};
}

result<void> acl_genpass(call& c) {
  if (c.args.size() > 3)
    return wrong_arity(c.spec.name);
  CREMA_TRY(auto bits, c.args.size() == 3 ? parse_integer(c.args[2]) : genpass_bits);
  if (bits <= 0 || bits > genpass_bits_max)
    return fail("ERR ACL GENPASS argument must be the number of bits for the output password, a positive "
                "number up to " +
                std::to_string(genpass_bits_max));
  std::vector<unsigned char> random(static_cast<size_t>((bits + 7) / 8));
  if (RAND_bytes(random.data(), static_cast<int>(random.size())) != 1)
    return fail("ERR the system has no random numbers: check that /dev/urandom is readable");
  std::string text;
  for (auto x : random)
    text += fmt::format("{:02x}", x);
  c.reply.bulk(text.substr(0, static_cast<size_t>((bits + 3) / 4)));
  return {};
}

result<void> acl_dryrun(call& c) {
  auto who = c.env.view().users->find(c.args[2]);
  if (who == nullptr)
    return fail("ERR User '" + std::string(c.args[2].substr(0, 128)) + "' not found");
  std::vector<std::string_view> args(c.args.begin() + 3, c.args.end());
  const auto* spec = find_command(args);
  if (spec == nullptr)
    return fail("ERR Command '" + std::string(args.front().substr(0, 128)) + "' not found");
  if (!spec->accepts(args.size()))
    return wrong_arity(spec->name);
  auto found = acl::judge(*who, *spec, args, c.client.bucket());
  if (found.why == acl::denial::none) {
    c.reply.ok();
    return {};
  }
  c.reply.bulk(found.why == acl::denial::key
                   ? "This user has no permissions to access the '" + found.what + "' key"
                   : "This" + acl::in_words(found).substr(std::string_view("NOPERM this").size()));
  return {};
}

result<void> acl_log(call& c) {
  auto& denials = c.env.denials;
  if (c.args.size() > 3)
    return wrong_arity(c.spec.name);
  if (c.args.size() == 3 && iequals(c.args[2], "reset")) {
    denials.clear();
    c.reply.ok();
    return {};
  }
  CREMA_TRY(auto count, c.args.size() == 3 ? parse_integer(c.args[2]) : log_shown);
  auto entries = denials.newest(static_cast<size_t>(std::max<int64_t>(count, 0)));
  auto now = c.env.now_ms();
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
  return {};
}

/// Each change is on the disks of a majority before it is answered.
void acl_save(call& c) { c.reply.ok(); }

/// All nodes go by what was agreed last.
void acl_load(call& c) { c.reply.ok(); }

} // namespace

void require_password(call& c, std::string password) {
  auto words = password.empty() ? std::vector<std::string>{"nopass"}
                                : std::vector<std::string>{"resetpass", ">" + std::move(password)};
  change_user(c, std::string{acl::user_table::default_name}, std::move(words));
}

void add_acl_commands(command_table& table) {
  using namespace commands::row_terms;
  // clang-format off
  table.add("server", "", {
    {"acl", -2, for_operators | container, {}, {}, "6.0.0", "Manage users and their permissions"},
    {"acl|cat", -2, noscript | any_time | for_operators, {}, acl_cat, "6.0.0",
     "List the categories, or the commands of one"},
    {"acl|deluser", -3, admin | noscript | any_time | for_operators, {}, acl_deluser, "6.0.0",
     "Delete users, on all nodes"},
    {"acl|dryrun", -4, admin | noscript | any_time | for_operators, {}, acl_dryrun, "7.0.0",
     "Check whether a user may run a command"},
    {"acl|genpass", -2, noscript | any_time | for_operators, {}, acl_genpass, "6.0.0",
     "Generate a password of 256 [bits]"},
    {"acl|getuser", 3, admin | noscript | any_time | for_operators, {}, acl_getuser, "6.0.0", "Describe a user"},
    {"acl|help", 2, any_time | for_operators, {}, run_help, "6.0.0", "List the subcommands"},
    {"acl|list", 2, admin | noscript | any_time | for_operators, {}, acl_list, "6.0.0", "Describe all users"},
    {"acl|load", 2, admin | noscript | any_time | for_operators, {}, acl_load, "6.0.0",
     "Has no effect: every node knows all users"},
    {"acl|log", -2, admin | noscript | any_time | for_operators, {}, acl_log, "6.0.0",
     "List what this node has denied [count|RESET]"},
    {"acl|save", 2, admin | noscript | any_time | for_operators, {}, acl_save, "6.0.0",
     "Has no effect: every change is saved at once"},
    {"acl|setuser", -3, admin | noscript | any_time | has_secrets | for_operators, {}, acl_setuser, "6.0.0",
     "Create or change a user, on all nodes: user rule [rule ...]"},
    {"acl|users", 2, admin | noscript | any_time | for_operators, {}, acl_users, "6.0.0",
     "List the names of all users"},
    {"acl|whoami", 2, noscript | any_time | for_operators, {}, acl_whoami, "6.0.0",
     "Return the name of this connection's user"},
  });
  // clang-format on
}

} // namespace crema::gateway::resp
