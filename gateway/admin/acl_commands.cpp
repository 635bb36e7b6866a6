// ACL: users and what they may do. The cluster agrees on them (protocol/topology/user_change.hpp).
#include "config/tls/credentials.hpp"
#include "gateway/acl/acl_file.hpp"
#include "gateway/acl/rights.hpp"
#include "gateway/admin/shared.hpp"
#include "gateway/dispatch/requester.hpp"
#include "gateway/dispatch/settings_edit.hpp"

#include <fmt/format.h>
#include <openssl/rand.h>

#include <algorithm>
#include <fstream>
#include <set>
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
std::string stored_words(const acl::user_table& users, const std::string& name) {
  const auto& stored = users.stored();
  auto found = stored.find(name);
  return found == stored.end() ? "" : found->second;
}

bool certificates_log_in(const environment& env) {
  return env.opts().tls && env.opts().tls->how().certificates_log_in();
}

/// Scripts replay an ACL file as one SETUSER with `reset` per line. If such a line took the rights of the last
/// administrator, the lines after it could not run.
bool is_reset_of_last_administrator(const acl::user_table& users, const std::string& name,
                                    const std::vector<std::string>& words, bool by_certificate) {
  const auto& all = users.all();
  return std::any_of(words.begin(), words.end(), [](const auto& word) { return iequals(word, "reset"); }) &&
         all.contains(name) && std::all_of(all.begin(), all.end(), [&](const auto& x) {
           return acl::is_administrator(*x.second, by_certificate) == (x.first == name);
         });
}

/// Slow, if there are passwords among the words.
users_wanted changed_user(const std::string& name, const std::string& before, const std::vector<std::string>& words) {
  auto is_default = name == acl::user_table::default_name;
  auto after = acl::with_rules(
      acl::from_words(name, before.empty() && is_default ? acl::user_table::default_words : before), words);
  if (!after)
    return {{}, after.error().text};
  if (*after == before)
    return {};
  return {{{name, before, std::move(*after)}}, {}};
}

void change_user(call& c, std::string name, std::vector<std::string> words) {
  auto apply = [name = std::move(name), words = std::move(words),
                by_certificate = certificates_log_in(c.env)](const acl::user_table& users) -> users_wanted {
    auto wanted = changed_user(name, stored_words(users, name), words);
    if (!wanted.changes.empty() && is_reset_of_last_administrator(users, name, words, by_certificate) &&
        !acl::is_administrator(acl::from_words(name, wanted.changes.front().after), by_certificate))
      return {{}, fmt::format("{}. `crema ctl acl FILE` loads an ACL file as one step", acl::no_administrator)};
    return wanted;
  };
  edit_users(c, std::move(apply), reply_ok());
}

bool rule_needs_upgrade(const node_facts& facts, std::string_view rule) {
  if (!facts.all_speak(first_with_events) && to_lower(rule).contains("kv.events"))
    return true;
  if (const auto* named = rule.size() > 1 && (rule[0] == '+' || rule[0] == '-') ? find_named(rule.substr(1)) : nullptr;
      named != nullptr && named->since == "0.6.0" && !facts.all_speak(first_with_inspections))
    return true;
  auto before_0_3 = facts.has_older_members();
  return (before_0_3 || !facts.all_speak(first_with_redis_7_4)) &&
         acl::is_unknown_to_released_versions(rule, before_0_3);
}

result<void> acl_setuser(call& c) {
  auto joined = acl::join_parentheses({c.args.begin() + 3, c.args.end()});
  if (auto* why = std::get_if<std::string>(&joined))
    return fail("ERR " + *why);
  if (!acl::is_user_name(c.args[2]))
    return fail("ERR Usernames can't contain spaces or null characters");
  for (auto word = c.args.begin() + 3; word != c.args.end(); ++word)
    if (rule_needs_upgrade(c.env.facts(), *word))
      return commands::unfinished_upgrade(word->substr(0, 128));
  change_user(c, std::string{c.args[2]}, std::get<std::vector<std::string>>(std::move(joined)));
  return {};
}

result<void> acl_deluser(call& c) {
  std::set<std::string> names{c.args.begin() + 2, c.args.end()};
  if (names.contains(std::string{acl::user_table::default_name}))
    return fail("ERR The 'default' user cannot be removed");
  auto count = std::make_shared<int64_t>();
  auto apply = [names = std::move(names), count](const acl::user_table& users) {
    users_wanted wanted;
    for (const auto& name : names)
      if (auto before = stored_words(users, name); !before.empty())
        wanted.changes.push_back({name, std::move(before), {}});
    *count = static_cast<int64_t>(wanted.changes.size());
    return wanted;
  };
  edit_users(c, std::move(apply), on_success([count](completion& done) { done.out.integer(*count); }));
  return {};
}

/// The reply waits until the node has recorded the file's users on its disk. A later start compares the file with them.
completion_fn reply_when_recorded(const std::shared_ptr<acl::defined_users>& of_file) {
  return [of_file](completion& done) {
    constexpr uint32_t record_part = spread_part + 1;
    if (done.reply.status != errc::ok || done.part == record_part)
      return reply_ok()(done);
    auto record = [of_file, on_load = done.client.env.opts().on_acl_load] {
      on_load(of_file);
      return users_wanted{};
    };
    done.requests.send({done.sequence, record_part}, user_update{std::move(record)});
    return false;
  };
}

/// @param of_file not null: the text is the node's ACL file, whose users are passed on in this object.
void load_acl_text(call& c, std::string text, bool drops_others,
                   const std::shared_ptr<acl::defined_users>& of_file = nullptr) {
  edit_users(
      c,
      [text = std::move(text),
       how = acl::load_options{drops_others, certificates_log_in(c.env),
                               of_file && c.env.opts().acl_file_has_all_channels},
       of_file, facts = c.env.opts().facts](const acl::user_table& users) -> users_wanted {
        auto changes = acl::load_users(users.stored(), text, how, of_file.get());
        if (!changes)
          return {{}, changes.error().text};
        for (const auto& x : *changes)
          if (x.after != x.before && rule_needs_upgrade(*facts, x.after))
            return {{}, "the rules of the user '" + x.name + "' need all members to be upgraded first"};
        return {std::move(*changes), {}};
      },
      of_file ? reply_when_recorded(of_file) : reply_ok(), true);
}

/// KV.ACL text [DROP]. It does the work of SETUSER and DELUSER, so it needs the rights to them.
result<void> run_kv_acl(call& c) {
  auto drops_others = c.args.size() > 2;
  if (drops_others && (c.args.size() > 3 || !iequals(c.args[2], "drop")))
    return syntax_error();
  if (c.env.opts().disabled.has("acl"))
    return fail("NOPERM rename-command has disabled ACL at this node");
  for (const auto* order : {"setuser", drops_others ? "deluser" : "setuser"}) {
    const std::vector<std::string_view> args{"acl", order, ""};
    if (auto found = acl::judge(*c.client.user(), *find_command(args), args, {}); found.why != acl::denial::none)
      return fail(acl::in_words(found));
  }
  load_acl_text(c, std::string{c.args[1]}, drops_others);
  return {};
}

void acl_getuser(call& c) {
  auto who = c.env.users()->find(c.args[2]);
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
  auto users = c.env.users();
  const auto& all = users->all();
  c.reply.array(all.size());
  for (const auto& [name, who] : all)
    c.reply.bulk("user " + name + " " + to_words(*who));
}

void acl_users(call& c) {
  auto users = c.env.users();
  const auto& all = users->all();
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
  auto who = c.env.users()->find(c.args[2]);
  if (who == nullptr)
    return fail("ERR User '" + std::string(c.args[2].substr(0, 128)) + "' not found");
  std::vector<std::string_view> args(c.args.begin() + 3, c.args.end());
  const auto* spec = find_command(args);
  if (spec == nullptr || who->is_disabled(spec->name))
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
  auto& denials = c.env.logs.denials;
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
    c.reply.map(10);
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
    const std::pair<std::string_view, uint64_t> numbers[] = {
        {"entry-id", x.id}, {"timestamp-created", x.first_ms}, {"timestamp-last-updated", x.at_ms}};
    for (auto [name, number] : numbers) {
      c.reply.bulk(name);
      c.reply.integer(static_cast<int64_t>(number));
    }
  }
  return {};
}

/// Each change is on the disks of a majority before it is answered.
result<void> acl_save(call& c) {
  if (!c.env.opts().acl_file.empty())
    return fail("ERR the ACL file is not written by crema: copy the lines of ACL LIST into it");
  c.reply.ok();
  return {};
}

/// Without a file, all nodes have the newest users already.
result<void> acl_load(call& c) {
  const auto& file = c.env.opts().acl_file;
  if (file.empty()) {
    c.reply.ok();
    return {};
  }
  std::ifstream in{file, std::ios::binary};
  std::string text(acl::file_bytes_max + 1, '\0');
  text.resize(static_cast<size_t>(in.read(text.data(), static_cast<std::streamsize>(text.size())).gcount()));
  if (!in.is_open() || in.bad())
    return fail("ERR the ACL file " + file + " cannot be read");
  load_acl_text(c, std::move(text), true, std::make_shared<acl::defined_users>());
  return {};
}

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
    {"acl", -2, for_operators | container | has_secrets, {}, {}, "6.0.0", "Manage users and their permissions"},
    {"acl|cat", -2, noscript | any_time | for_operators, {}, acl_cat, "6.0.0",
     "List the categories, or the commands of one"},
    {"acl|deluser", -3, admin | noscript | any_time | for_operators, {}, acl_deluser, "6.0.0",
     "Delete users, on all nodes", tip::on_all_nodes},
    {"acl|dryrun", -4, admin | noscript | any_time | for_operators, {}, acl_dryrun, "7.0.0",
     "Check whether a user may run a command"},
    {"acl|genpass", -2, noscript | any_time | for_operators, {}, acl_genpass, "6.0.0",
     "Generate a password of 256 [bits]"},
    {"acl|getuser", 3, admin | noscript | any_time | for_operators, {}, acl_getuser, "6.0.0", "Describe a user"},
    {"acl|help", 2, any_time | for_operators, {}, run_help, "6.0.0", "List the subcommands"},
    {"acl|list", 2, admin | noscript | any_time | for_operators, {}, acl_list, "6.0.0", "Describe all users"},
    {"acl|load", 2, admin | noscript | any_time | for_operators, {}, acl_load, "6.0.0",
     "Replace the users by those of --aclfile, on all nodes; without that option, no effect"},
    {"acl|log", -2, admin | noscript | any_time | for_operators, {}, acl_log, "6.0.0",
     "List what this node has denied [count|RESET]"},
    {"acl|save", 2, admin | noscript | any_time | for_operators, {}, acl_save, "6.0.0",
     "Has no effect: every change is saved at once. Fails with --aclfile", tip::on_all_nodes},
    {"acl|setuser", -3, admin | noscript | any_time | has_secrets | for_operators, {}, acl_setuser, "6.0.0",
     "Create or change a user, on all nodes: user rule [rule ...]", tip::on_all_nodes},
    {"acl|users", 2, admin | noscript | any_time | for_operators, {}, acl_users, "6.0.0",
     "List the names of all users"},
    {"acl|whoami", 2, noscript | any_time | for_operators, {}, acl_whoami, "6.0.0",
     "Return the name of this connection's user"},
  });
  table.add("kv", "", {
    {"kv.acl", -2, admin | noscript | any_time | has_secrets | for_operators, {}, run_kv_acl, "0.4.0",
     "Load the text of an ACL file as one step, and [DROP] the users that it does not name"},
  });
  // clang-format on
}

} // namespace crema::gateway::resp
