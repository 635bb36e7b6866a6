#include "apps/import/log_effect.hpp"

#include "apps/import/key_parts.hpp"
#include "apps/import/log_arguments.hpp"
#include "commands/table.hpp"
#include "config/json_reader.hpp"
#include "gateway/dispatch/function_dump.hpp"

#include <unordered_map>

namespace crema::cli::importer {

namespace {

using effect_kind = log_effect::kind;

constexpr const char* lacking_option = "an option that crema lacks";

log_effect writing(command_words command) {
  log_effect x{effect_kind::write};
  x.commands.push_back(std::move(command));
  return x;
}

log_effect lacking(std::string what, log_effect rest = {}) {
  rest.unsupported = std::move(what);
  return rest;
}

log_effect ignoring(const char* note) {
  log_effect x{effect_kind::ignored};
  x.note = note;
  return x;
}

/// Each function handles one family of commands. A failure means that the arguments are invalid.
class translator : log_arguments {
public:
  translator(command_words& words, const log_context& context) : log_arguments(words, context) {}

  result<log_effect> nothing() { return log_effect{}; }
  result<log_effect> flushdb() { return flush(effect_kind::flush_db); }
  result<log_effect> flushall() { return flush(effect_kind::flush_all); }
  result<log_effect> cluster() { return lacking("a move of slots (import the source after the resharding)"); }
  result<log_effect> publish() { return ignoring("messages that are published at the source are not passed on"); }
  result<log_effect> script() { return ignoring(script_cache_note); }
  result<log_effect> eval() {
    return lacking("a script in place of its effects (run CONFIG SET lua-replicate-commands yes at the source, and "
                   "BGREWRITEAOF for a file)");
  }

  result<log_effect> select() {
    log_effect x{effect_kind::select};
    CREMA_TRY(x.db, next_db());
    return at_end(x);
  }

  result<log_effect> swapdb() {
    log_effect x{effect_kind::swap_dbs};
    CREMA_TRY(x.db, next_db());
    CREMA_TRY(x.other_db, next_db());
    return at_end(x);
  }

  result<log_effect> move() {
    CREMA_TRY(auto key, next());
    log_effect x{effect_kind::move, {}, {key, key}};
    CREMA_TRY(x.db, next_db());
    take_one_of("replace");
    return at_end(x);
  }

  result<log_effect> copy() {
    CREMA_TRY(auto from, next());
    CREMA_TRY(auto to, next());
    log_effect x{effect_kind::none, {}, {from, to}};
    while (in_.more()) {
      if (in_.take("db")) {
        x.what = effect_kind::copy;
        CREMA_TRY(x.db, next_db());
      } else if (!in_.take("replace")) {
        return commands::syntax_error();
      }
    }
    if (x.what == effect_kind::none)
      return writing(std::move(words_));
    auto flaw = flaw_of_key(to);
    return flaw.empty() ? x : lacking(flaw);
  }

  result<log_effect> restore() {
    if (words_.size() < 4)
      return commands::syntax_error();
    auto is_absolute = false;
    for (in_.skip(3); in_.more();) {
      if (in_.take("absttl"))
        is_absolute = true;
      else if (in_.take_with_value("idletime") || in_.take_with_value("freq"))
        in_.skip(1);
      else if (!in_.take("replace"))
        return commands::syntax_error();
    }
    log_effect x{effect_kind::restore};
    if (words_[2] != "0") {
      CREMA_TRY(x.expires_at, stored(time_of(words_[2], 1, !is_absolute)));
    }
    x.words.push_back(words_[1]);
    x.words.push_back(std::move(words_[3]));
    return x;
  }

  result<log_effect> function() {
    if (in_.take("flush"))
      return flush(effect_kind::replace_functions);
    auto action = take_one_of("load delete restore");
    if (action == "load")
      take_one_of("replace");
    CREMA_TRY(auto argument, action.empty() ? commands::syntax_error() : next());
    if (action != "restore")
      return at_end({action == "load" ? effect_kind::load_functions : effect_kind::delete_function, {}, {argument}});
    CREMA_TRY(auto codes, gateway::resp::read_library_dump(argument));
    auto replaces_all = take_one_of("flush append replace") == "flush";
    return at_end({replaces_all ? effect_kind::replace_functions : effect_kind::load_functions, {}, codes});
  }

  result<log_effect> set() {
    if (words_.size() <= 3)
      return writing(std::move(words_));
    in_.skip(2);
    CREMA_TRY(auto options, set_options());
    words_.resize(3);
    words_.insert(words_.end(), options.begin(), options.end());
    return writing(std::move(words_));
  }

  result<log_effect> setex() {
    if (words_.size() != 4)
      return commands::syntax_error();
    CREMA_TRY(auto at, stored(time_of(words_[2], unit_of_command(), true)));
    return writing({"SET", words_[1], std::move(words_[3]), "PXAT", std::to_string(at)});
  }

  /// MSETEX count key value ... [NX|XX] [expiry]. The condition is about all keys together, and has held.
  result<log_effect> msetex() {
    CREMA_TRY(auto count, next_db());
    if (in_.left() < 2 * count)
      return commands::syntax_error();
    in_.skip(2 * count);
    CREMA_TRY(auto options, set_options(false));
    log_effect x{effect_kind::write};
    for (size_t i = 2; i < 2 + 2 * count; i += 2) {
      auto& command = x.commands.emplace_back(command_words{"SET", words_[i], words_[i + 1]});
      command.insert(command.end(), options.begin(), options.end());
    }
    return x;
  }

  result<log_effect> getex() {
    CREMA_TRY(auto key, next());
    CREMA_TRY(auto at, stored(expiry_option()));
    return at_end(at > 0 || in_.take("persist") ? writing(expiry_command(key, at)) : log_effect{});
  }

  /// The condition has held at the source. In crema it would compare a held time with a real one.
  result<log_effect> expire() {
    CREMA_TRY(auto key, next());
    CREMA_TRY(auto at, stored(time_of_command()));
    while (in_.more())
      if (take_one_of("nx xx gt lt").empty())
        return commands::syntax_error();
    return writing(expiry_command(key, at));
  }

  result<log_effect> delete_if() {
    CREMA_TRY(auto key, next());
    if (iequals(words_[0], "delifeq") || !take_one_of(comparisons).empty())
      CREMA_CHECK(next());
    return at_end(writing({"DEL", key}));
  }

  result<log_effect> bitop() {
    if (in_.take("and") || in_.take("or") || in_.take("xor") || in_.take("not"))
      return writing(std::move(words_));
    return lacking("an operation that crema lacks");
  }

  result<log_effect> write_at_offset() {
    auto offset = words_.size() == 4 ? protocol::parse_whole<uint32_t>(words_[2]) : std::nullopt;
    if (offset && (iequals(words_[0], "setbit") ? *offset / 8 + 1 : *offset + words_[3].size()) > value_bytes_max)
      return lacking("a string of more than 16 MiB");
    return writing(std::move(words_));
  }

  /// The condition stays, because it need not have held for all fields.
  result<log_effect> hexpire() {
    CREMA_TRY(auto key, next());
    CREMA_TRY(auto at, time_of_command());
    CREMA_TRY(auto x, listing_of("fields", "nx xx gt lt"));
    if (x.options.size() > 1 || x.expires_at > 0)
      return commands::syntax_error();
    auto command = deadline_command(key, at, x.items);
    command.insert(command.begin() + 3, x.options.begin(), x.options.end());
    return writing(std::move(command));
  }

  result<log_effect> hgetdel() {
    CREMA_TRY(auto key, next());
    CREMA_TRY(auto x, listing_of("fields", ""));
    return x.expires_at > 0 ? commands::syntax_error() : on_items("HDEL", key, x);
  }

  result<log_effect> hgetex_or_hpersist() {
    CREMA_TRY(auto key, next());
    CREMA_TRY(auto x, listing_of("fields", "persist"));
    if (x.options.empty() && x.expires_at == 0 && iequals(words_[0], "hgetex"))
      return log_effect{};
    return writing(deadline_command(key, x.expires_at, x.items));
  }

  /// The conditions are about the key or about all fields together, and have held.
  result<log_effect> hsetex() {
    CREMA_TRY(auto key, next());
    CREMA_TRY(auto x, listing_of("fields", "nx xx fnx fxx keepttl", 2));
    command_words fields;
    for (size_t i = 0; i < x.items.size(); i += 2)
      fields.push_back(x.items[i]);
    auto keeps_deadlines = x.options.contains("keepttl");
    if (keeps_deadlines)
      x.items.insert(x.items.begin(), {"KEEPTTL", "FIELDS", std::to_string(fields.size())});
    CREMA_TRY(auto effect, on_items(keeps_deadlines ? "HSETEX" : "HSET", key, x));
    if (x.expires_at > 0)
      effect.commands.push_back(deadline_command(key, x.expires_at, fields));
    return effect;
  }

  result<log_effect> xdelex() {
    CREMA_TRY(auto key, next());
    CREMA_TRY(auto x, listing_of("ids", "keepref delref acked"));
    if (x.options.count("delref") + x.options.count("acked") > 0 || x.expires_at > 0)
      return lacking(lacking_option);
    return on_items("XDEL", key, x);
  }

  /// A log has "XCLAIM key group consumer 0 id TIME ms RETRYCOUNT n FORCE JUSTID [LASTID id]". Since Redis 7 this drops
  /// a pending entry that is no longer in the stream, while older servers keep it.
  result<log_effect> xclaim() {
    const auto& w = words_;
    if (!context_.is_before_redis_7 || w.size() < 12 || !iequals(w[6], "time") || !iequals(w[8], "retrycount"))
      return writing(std::move(words_));
    auto x = writing({"KV.XPENDING", w[1], w[2], w[3], w[5], w[7], w[9]});
    if (w.size() == 14) // No entry has the id 0-0.
      x.commands.push_back({"XCLAIM", w[1], w[2], w[3], "0", "0-0", w[12], w[13]});
    return x;
  }

  /// A master turns "~" into the exact result, and leaves a LIMIT that must then be ignored.
  result<log_effect> xadd_or_xtrim() {
    CREMA_TRY(auto key, next());
    command_words command{words_[0], key};
    std::string unsupported;
    command_words trim;
    auto may_trim = true;
    for (;;) {
      if (auto rule = take_one_of("maxlen minid"); !rule.empty()) {
        if (take_one_of("= ~") == "~")
          return lacking("a trim with ~, which depends on how Redis stores the stream");
        CREMA_TRY(auto threshold, next());
        trim = {to_upper(rule), "=", threshold};
      } else if (auto name = take_one_of("limit idmpauto idmp"); !name.empty()) {
        in_.skip(name == "idmp" ? 2 : 1);
        unsupported = name == "limit" ? unsupported : "the id of an idempotent producer";
      } else if (auto policy = take_one_of("delref acked"); !policy.empty()) {
        unsupported = lacking_option;
        may_trim = policy != "acked"; // A plain trim would also delete entries that are not acknowledged.
      } else if (in_.take("nomkstream")) {
        command.emplace_back("NOMKSTREAM");
      } else if (!in_.take("keepref")) {
        break;
      }
    }
    auto is_xtrim = iequals(words_[0], "xtrim");
    if (is_xtrim ? in_.more() || trim.empty() : in_.left() < 3 || in_.left() % 2 == 0)
      return commands::syntax_error();
    if (is_xtrim && !may_trim)
      return lacking(unsupported);
    if (!is_xtrim && words_[in_.position()] == "*")
      return lacking("an id from the clock");
    if (!is_xtrim && words_[in_.position()].find_first_not_of("0123456789-*") != std::string::npos)
      return commands::syntax_error();
    if (may_trim)
      command.insert(command.end(), trim.begin(), trim.end());
    // Redis 5 rewrites a stream that never had an entry with this impossible id. Its next command is XSETID 0-0.
    if (words_.size() == 7 && iequals(words_[2], "maxlen") && words_[3] == "0" && words_[4] == "0-0")
      words_[4] = "0-1";
    return lacking(unsupported, with_rest(std::move(command)));
  }

private:
  result<log_effect> at_end(log_effect x) const {
    if (in_.more())
      return commands::syntax_error();
    return x;
  }

  result<log_effect> flush(effect_kind what) {
    take_one_of("sync async");
    return at_end({what});
  }

  static result<log_effect> on_items(const char* name, const std::string& key, listing& x) {
    x.items.insert(x.items.begin(), {name, key});
    return writing(std::move(x.items));
  }

  /// Only HPEXPIREAT sets deadlines, so that held_expiry::hold_fields() finds them all. @param at 0: never.
  static command_words deadline_command(const std::string& key, uint64_t at, const command_words& fields) {
    command_words command{at > 0 ? "HPEXPIREAT" : "HPERSIST", key, "FIELDS", std::to_string(fields.size())};
    if (at > 0)
      command.insert(command.begin() + 2, std::to_string(commands::limited_deadline(at)));
    command.insert(command.end(), fields.begin(), fields.end());
    return command;
  }

  log_effect with_rest(command_words command) {
    for (auto i = in_.position(); i < words_.size(); ++i)
      command.push_back(std::move(words_[i]));
    return writing(std::move(command));
  }
};

using translation = result<log_effect> (translator::*)();

translation translation_for(const std::string& name) {
  static const auto by_name = [] {
    using t = translator;
    std::unordered_map<std::string_view, translation> all;
    for (auto [names, function] : std::initializer_list<std::pair<std::string_view, translation>>{
             {"multi exec ping replconf", &t::nothing},
             {"cluster trimslots sflush", &t::cluster},
             {"publish spublish", &t::publish},
             {"script", &t::script},
             {"eval evalsha fcall", &t::eval},
             {"select", &t::select},
             {"swapdb", &t::swapdb},
             {"flushdb", &t::flushdb},
             {"flushall", &t::flushall},
             {"move", &t::move},
             {"copy", &t::copy},
             {"restore restore-asking", &t::restore},
             {"function", &t::function},
             {"set", &t::set},
             {"setex psetex", &t::setex},
             {"msetex", &t::msetex},
             {"getex", &t::getex},
             {"expire pexpire expireat pexpireat", &t::expire},
             {"delex delifeq", &t::delete_if},
             {"bitop", &t::bitop},
             {"setbit setrange", &t::write_at_offset},
             {"hexpire hpexpire hexpireat hpexpireat", &t::hexpire},
             {"hgetdel", &t::hgetdel},
             {"hgetex hpersist", &t::hgetex_or_hpersist},
             {"hsetex", &t::hsetex},
             {"xdelex", &t::xdelex},
             {"xclaim", &t::xclaim},
             {"xadd xtrim", &t::xadd_or_xtrim}})
      for (auto one : split(names))
        all.emplace(one, function);
    return all;
  }();
  return value_or(by_name, name, nullptr);
}

/// Says why crema would refuse the command, whatever the keys hold; empty if it would not.
std::string flaw_of_command(const command_words& command, const commands::data_command* spec) {
  if (spec == nullptr)
    return "a command that crema lacks";
  if (!spec->accepts(command.size()) || spec->has(commands::flag::container))
    return "arguments that crema does not accept";
  if (weight_of(command) > command_weight_max || command.size() > 1'000'000)
    return "a command of more than 48 MiB or a million arguments";
  if (any_of(command, [](const auto& word) { return word.size() > value_bytes_max; }))
    return "a string or element of more than 16 MiB";
  std::string flaw;
  spec->for_each_key(command,
                     [&](size_t i, unsigned /*use*/) { flaw = flaw.empty() ? flaw_of_key(command[i]) : flaw; });
  return flaw;
}

result<log_effect> checked(log_effect x) {
  for (const auto& command : x.commands) {
    const auto* spec = commands::data_commands().find_for(command);
    if (auto flaw = flaw_of_command(command, spec); !flaw.empty())
      return lacking(flaw);
    if (!spec->has(commands::flag::write)) // PFCOUNT, for example, changes only a cache.
      return log_effect{};
    CREMA_TRY(x.doubt, uncertainty_of(spec->name, command));
    if (!x.doubt.reason.empty() && x.doubt.questions.empty())
      return lacking(x.doubt.reason);
  }
  return x;
}

} // namespace

log_effect effect_of(command_words command, const log_context& context) {
  constexpr size_t shown_bytes_max = 100;
  auto name = to_lower(command[0]);
  auto first = command.size() > 1 ? command[1].substr(0, shown_bytes_max) : "";
  auto translate = translation_for(name);
  auto translated = translate != nullptr ? (translator{command, context}.*translate)() : writing(std::move(command));
  if (translated)
    translated = checked(std::move(*translated));
  auto x = translated ? std::move(*translated)
                      : lacking("arguments that crema does not accept (" + translated.error().text + ")");
  for (auto* text : {&x.unsupported, &x.doubt.reason})
    if (!text->empty())
      *text = "command " + config::quoted(to_upper(name) + " " + first) + ": " + *text;
  return x;
}

} // namespace crema::cli::importer
