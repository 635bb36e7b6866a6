#include "apps/import/log_effect.hpp"

#include "apps/import/key_parts.hpp"
#include "commands/table.hpp"
#include "config/json_reader.hpp"
#include "gateway/dispatch/function_dump.hpp"

#include <unordered_map>

namespace crema::cli::importer {

namespace {

using commands::argument_reader;
using effect_kind = log_effect::kind;

constexpr const char* field_expiry = "the expiry of hash fields";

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
class translator {
public:
  translator(command_words& words, const log_context& context) : words_(words), in_(words, 1), context_(context) {}

  result<log_effect> nothing() { return log_effect{}; }
  result<log_effect> flushdb() { return log_effect{effect_kind::flush_db}; }
  result<log_effect> flushall() { return log_effect{effect_kind::flush_all}; }
  result<log_effect> publish() { return ignoring("messages that are published at the source are not passed on"); }
  result<log_effect> script() { return ignoring(script_cache_note); }
  result<log_effect> eval() {
    return lacking("a script in place of its effects (run CONFIG SET lua-replicate-commands yes at the source, and "
                   "BGREWRITEAOF for a file)");
  }

  result<log_effect> select() {
    log_effect x{effect_kind::select};
    CREMA_TRY(x.db, next_db());
    return x;
  }

  result<log_effect> swapdb() {
    log_effect x{effect_kind::swap_dbs};
    CREMA_TRY(x.db, next_db());
    CREMA_TRY(x.other_db, next_db());
    return x;
  }

  result<log_effect> move() {
    CREMA_TRY(auto key, next());
    log_effect x{effect_kind::move, {}, {key, key}};
    CREMA_TRY(x.db, next_db());
    return x;
  }

  result<log_effect> copy() {
    for (in_.skip(2); in_.more(); in_.skip(1))
      if (in_.take_with_value("db")) {
        log_effect x{effect_kind::copy, {}, {words_[1], words_[2]}};
        CREMA_TRY(x.db, next_db());
        auto flaw = flaw_of_key(words_[2]);
        return flaw.empty() ? x : lacking(flaw);
      }
    return writing(std::move(words_));
  }

  result<log_effect> restore() {
    if (words_.size() < 4)
      return commands::syntax_error();
    auto is_absolute = std::any_of(words_.begin() + 4, words_.end(), [](auto& x) { return iequals(x, "absttl"); });
    log_effect x{effect_kind::restore};
    if (words_[2] != "0") {
      CREMA_TRY(x.expires_at, stored_time(words_[2], 1, !is_absolute));
    }
    x.words.push_back(words_[1]);
    x.words.push_back(std::move(words_[3]));
    return x;
  }

  result<log_effect> function() {
    if (in_.take_with_value("load"))
      return log_effect{effect_kind::load_functions, {}, {words_.back()}};
    if (in_.take_with_value("delete"))
      return log_effect{effect_kind::delete_function, {}, {words_.back()}};
    if (in_.take("flush"))
      return log_effect{effect_kind::replace_functions};
    if (!in_.take_with_value("restore"))
      return log_effect{};
    CREMA_TRY(auto codes, gateway::resp::read_library_dump(in_.next()));
    return log_effect{in_.take("flush") ? effect_kind::replace_functions : effect_kind::load_functions, {}, codes};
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
    CREMA_TRY(auto at, stored_time(words_[2], unit_of_command(), true));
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
    CREMA_TRY(auto at, expiry_option());
    return at > 0 || in_.take("persist") ? writing(expiry_command(key, at)) : log_effect{};
  }

  result<log_effect> expire() {
    if (words_.size() < 3)
      return commands::syntax_error();
    CREMA_TRY(auto at, stored_time(words_[2], unit_of_command(), to_lower(words_[0].back()) != 't'));
    words_[0] = "PEXPIREAT";
    words_[2] = std::to_string(at);
    if (!context_.keeps_order)
      words_.resize(3);
    return writing(std::move(words_));
  }

  result<log_effect> delete_if() {
    CREMA_TRY(auto key, next());
    return writing({"DEL", key});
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

  result<log_effect> hexpire() { return lacking(field_expiry); }
  result<log_effect> hgetdel() { return on_listed("HDEL", "fields"); }

  result<log_effect> hgetex() {
    in_.skip(1);
    return in_.take("persist") || in_.take("fields") ? log_effect{} : lacking(field_expiry);
  }

  result<log_effect> hsetex() {
    auto expires = has_option({"ex", "px", "exat", "pxat"}, "fields");
    CREMA_TRY(auto x, on_listed("HSET", "fields"));
    return expires ? lacking(field_expiry, std::move(x)) : x;
  }

  result<log_effect> xdelex() {
    return has_option({"delref", "acked"}, "ids") ? lacking("an option that crema lacks") : on_listed("XDEL", "ids");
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
    for (auto is_exact = true;;) {
      auto first = in_.position();
      auto is_kept = true;
      if (in_.take_with_value("maxlen") || in_.take_with_value("minid")) {
        is_exact = !in_.take_with_value("~");
        in_.take_with_value("=");
        in_.skip(1);
      } else if (in_.take_with_value("limit")) {
        is_kept = !is_exact;
        in_.skip(1);
      } else if (auto is_automatic = in_.take_with_value("idmpauto"); is_automatic || in_.take_with_value("idmp", 2)) {
        unsupported = "the id of an idempotent producer";
        in_.skip(is_automatic ? 1 : 2);
        continue;
      } else if (in_.take("delref") || in_.take("acked")) {
        unsupported = "an option that crema lacks";
        continue;
      } else if (in_.take("keepref")) {
        continue;
      } else if (!in_.take("nomkstream")) {
        break;
      }
      for (; is_kept && first < in_.position(); ++first)
        command.push_back(words_[first]);
    }
    // Redis 5 rewrites a stream that never had an entry with this impossible id. Its next command is XSETID 0-0.
    if (words_.size() == 7 && iequals(words_[2], "maxlen") && words_[3] == "0" && words_[4] == "0-0")
      words_[4] = "0-1";
    return lacking(unsupported, with_rest(std::move(command)));
  }

private:
  result<std::string> next() {
    if (!in_.more())
      return commands::syntax_error();
    return std::string{in_.next()};
  }

  result<uint64_t> next_db() {
    CREMA_TRY(auto text, next());
    CREMA_TRY(auto number, commands::parse_in_range(text, 0, INT32_MAX));
    return static_cast<uint64_t>(number);
  }

  int64_t unit_of_command() const { return to_lower(words_[0][0]) == 'p' ? 1 : 1000; }

  result<uint64_t> stored_time(std::string_view number, int64_t unit_ms, bool is_relative) const {
    CREMA_TRY(auto at, commands::parse_integer(number));
    if (__builtin_mul_overflow(at, unit_ms, &at) ||
        __builtin_add_overflow(at, static_cast<int64_t>(is_relative ? context_.now_ms : 0), &at))
      return commands::invalid_expiry(words_[0]);
    return context_.stored(static_cast<uint64_t>(std::max<int64_t>(at, 1)));
  }

  /// @returns 0 unless EX, PX, EXAT or PXAT comes next.
  result<uint64_t> expiry_option() {
    for (std::string_view name : {"ex", "px", "exat", "pxat"})
      if (in_.take_with_value(name))
        return stored_time(in_.next(), name[0] == 'p' ? 1 : 1000, name.size() == 2);
    return 0;
  }

  result<command_words> set_options(bool keeps_condition = true) {
    command_words options;
    while (in_.more()) {
      CREMA_TRY(auto at, expiry_option());
      if (at > 0) {
        options.insert(options.end(), {"PXAT", std::to_string(at)});
        continue;
      }
      auto option = to_lower(in_.next());
      auto is_condition = option == "nx" || option == "xx";
      if (option == "keepttl" || (is_condition && keeps_condition))
        options.push_back(option);
      else if (option == "ifeq" || option == "ifne" || option == "ifdeq" || option == "ifdne")
        in_.skip(1);
      else if (option != "get" && !is_condition)
        return commands::syntax_error();
    }
    return options;
  }

  bool has_option(std::initializer_list<std::string_view> names, std::string_view last) const {
    for (size_t i = 2; i < words_.size() && !iequals(words_[i], last); ++i)
      if (std::find(names.begin(), names.end(), to_lower(words_[i])) != names.end())
        return true;
    return false;
  }

  /// Turns "COMMAND key options... KEYWORD count items..." into "NAME key items...".
  result<log_effect> on_listed(const char* name, std::string_view keyword) {
    CREMA_TRY(auto key, next());
    while (in_.more() && !in_.take(keyword))
      in_.skip(1);
    CREMA_TRY(auto count, next_db());
    count *= iequals(name, "hset") ? 2 : 1;
    if (in_.left() < count)
      return commands::syntax_error();
    words_.resize(in_.position() + count);
    return with_rest({name, key});
  }

  log_effect with_rest(command_words command) {
    for (auto i = in_.position(); i < words_.size(); ++i)
      command.push_back(std::move(words_[i]));
    return writing(std::move(command));
  }

  command_words& words_;
  argument_reader in_;
  const log_context& context_;
};

using translation = result<log_effect> (translator::*)();

translation translation_for(const std::string& name) {
  static const auto by_name = [] {
    using t = translator;
    std::unordered_map<std::string_view, translation> all;
    for (auto [names, function] : std::initializer_list<std::pair<std::string_view, translation>>{
             {"multi exec ping replconf hpersist", &t::nothing},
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
             {"hgetex", &t::hgetex},
             {"hsetex", &t::hsetex},
             {"xdelex", &t::xdelex},
             {"xclaim", &t::xclaim},
             {"xadd xtrim", &t::xadd_or_xtrim}})
      for (auto one : split(names))
        all.emplace(one, function);
    return all;
  }();
  auto found = by_name.find(name);
  return found != by_name.end() ? found->second : nullptr;
}

/// Says why crema would refuse the command, whatever the keys hold; empty if it would not.
std::string flaw_of_command(const command_words& command, const commands::data_command* spec) {
  if (spec == nullptr)
    return "a command that crema lacks";
  if (!spec->accepts(command.size()) || spec->has(commands::flag::container))
    return "arguments that crema does not accept";
  if (weight_of(command) > command_weight_max || command.size() > 1'000'000)
    return "a command of more than 48 MiB or a million arguments";
  if (std::any_of(command.begin(), command.end(), [](const auto& word) { return word.size() > value_bytes_max; }))
    return "a string or element of more than 16 MiB";
  std::string flaw;
  spec->for_each_key(command,
                     [&](size_t i, unsigned /*use*/) { flaw = flaw.empty() ? flaw_of_key(command[i]) : flaw; });
  return flaw;
}

log_effect checked(log_effect x) {
  for (const auto& command : x.commands) {
    const auto* spec = commands::data_commands().find_for(command);
    if (auto flaw = flaw_of_command(command, spec); !flaw.empty())
      return lacking(flaw);
    if (!spec->has(commands::flag::write)) // PFCOUNT, for example, changes only a cache.
      return {};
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
  auto x = translated ? checked(std::move(*translated))
                      : lacking("arguments that crema does not accept (" + translated.error().text + ")");
  if (!x.unsupported.empty())
    x.unsupported = "command " + config::quoted(to_upper(name) + " " + first) + ": " + x.unsupported;
  return x;
}

} // namespace crema::cli::importer
