// crema get, put, del
#include "apps/client/any_node.hpp"
#include "apps/client/redis_url.hpp"
#include "apps/commands.hpp"
#include "apps/ctl/ctl_client.hpp"
#include "base/error_words.hpp"
#include "base/types.hpp"

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fstream>
#include <iostream>
#include <iterator>
#include <memory>

namespace crema::cli {

namespace {

struct kv_options {
  std::string key, value;
  std::vector<address> nodes; ///< --address; empty: nodes_to_ask().
  std::string bucket;
  std::string context, context_out;
  std::string quorum; ///< -r or -w.
  std::string owners; ///< --pr or --pw.
  uint64_t ttl_ms = 0;
  uint32_t timeout_ms = 10000;
  bool all = false, raw = false, verbose = false;
};

/// Strong buckets have no contexts and quorums, and take Redis' own command. @returns nothing if the options need them.
std::optional<std::vector<std::string>> plain_command(const kv_options& options, std::vector<std::string> words) {
  if (!(options.context + options.context_out + options.quorum + options.owners).empty())
    return std::nullopt;
  words.front() = words.front() == "KV.GET" ? "GET" : words.front() == "KV.PUT" ? "SET" : "DEL";
  return words;
}

/// The reply to a plain command in the form of that to `command`, with an empty context.
resp_reply as_with_context(const std::string& command, resp_reply plain) {
  resp_reply result;
  if (command != "KV.GET")
    return result;
  result.elements.resize(2);
  result.what = result.elements[1].what = resp_reply::kind::array;
  if (plain.what != resp_reply::kind::nil)
    result.elements[1].elements.push_back(std::move(plain));
  return result;
}

/// Selects the bucket and sends the command, to one node after the other until it is carried out, or may have been.
std::optional<resp_reply> ask(const kv_options& options, const std::vector<std::string>& words) {
  node_search search{options.nodes, std::chrono::milliseconds{options.timeout_ms}};
  while (auto client = search.next({"SELECT", options.bucket.empty() ? db_of_url_or("0") : options.bucket})) {
    auto reply = client->call(words);
    auto is_strong = reply && reply->is_error() && reply->text.contains(phrase::eventual_only);
    if (auto plain = is_strong ? plain_command(options, words) : std::nullopt) {
      if (reply = client->call(*plain); reply && !reply->is_error())
        return as_with_context(words.front(), std::move(*reply));
    } else if (is_strong) {
      reply->text = "ERR a strong bucket has no quorums or contexts: leave out the options for them, such as -r and -w";
    }
    if (reply && !reply->is_error())
      return reply;
    search.give_up(reply ? reply->text : client->error());
    if (reply ? !may_do_elsewhere(reply->text) : words.front() != "KV.GET")
      break;
    std::string ignored; // The reason is known.
    if (auto status = options.nodes.empty() ? ask_at({client->where()}, {"KV.STATUS"}, ignored) : std::nullopt)
      for (const auto& m : members_to_ask(status->tree))
        search.also({m.where});
  }
  failed(search.why());
  return std::nullopt;
}

int show_context(const kv_options& options, const std::string& context) {
  if (options.verbose && !context.empty())
    std::cerr << "context: " << context << "\n";
  if (options.context_out.empty())
    return exit_ok;
  std::ofstream out{options.context_out, std::ios::trunc};
  out << context << "\n";
  out.close();
  return out ? exit_ok : failed("cannot write the context to " + options.context_out);
}

int get(const kv_options& options) {
  std::vector<std::string> words{"KV.GET", options.key};
  if (!options.quorum.empty())
    words.insert(words.end(), {"R", options.quorum});
  if (!options.owners.empty())
    words.insert(words.end(), {"PR", options.owners});
  auto reply = ask(options, words);
  if (!reply)
    return exit_failure;
  using kind = resp_reply::kind;
  if (reply->what != kind::array || reply->elements.size() != 2 || reply->elements[1].what != kind::array)
    return failed("unexpected reply: check that --address names a crema node of a compatible release");
  // A key that does not exist has a context too.
  auto shown = show_context(options, reply->elements[0].text);
  const auto& values = reply->elements[1].elements;
  if (values.empty())
    return failed(fmt::format("key not found: {}", options.key));
  auto count = options.all ? values.size() : 1;
  for (size_t i = 0; i < count; ++i)
    std::cout << values[i].text << (options.raw ? "" : "\n");
  if (count < values.size())
    std::cerr << fmt::format("crema: the key has {} concurrent values; this is the newest (--all shows them all)\n",
                             values.size());
  return shown;
}

int write(kv_options& options, std::vector<std::string> words) {
  // The context is the token itself, or @FILE: a file that --context-out wrote.
  if (auto given = options.context; given.starts_with('@'))
    if (std::ifstream in{given.substr(1)}; !std::getline(in, options.context))
      return failed("cannot read a context from " + given.substr(1));
  if (!options.context.empty())
    words.insert(words.end(), {"CONTEXT", options.context});
  if (!options.quorum.empty())
    words.insert(words.end(), {"W", options.quorum});
  if (!options.owners.empty())
    words.insert(words.end(), {"PW", options.owners});
  if (options.ttl_ms > 0)
    words.insert(words.end(), {"PX", std::to_string(options.ttl_ms)});
  auto reply = ask(options, words);
  return reply ? show_context(options, reply->text) : exit_failure;
}

int put(kv_options& options) {
  if (options.value == "-") {
    options.value.clear();
    char buffer[64 * 1024];
    while (std::cin && options.value.size() <= value_bytes_max) {
      std::cin.read(buffer, sizeof buffer);
      options.value.append(buffer, static_cast<size_t>(std::cin.gcount()));
    }
    if (!std::cin.eof() && options.value.size() <= value_bytes_max)
      return failed("cannot read the value from standard input");
  }
  if (options.value.size() > value_bytes_max)
    return failed(fmt::format("the value is longer than {} bytes", value_bytes_max));
  return write(options, {"KV.PUT", options.key, options.value});
}

std::string check_quorum(const std::string& text) {
  bool number = !text.empty() && text.size() <= 2 &&
                std::all_of(text.begin(), text.end(), [](char c) { return c >= '0' && c <= '9'; }) && text[0] != '0';
  return number || text == "all" || text == "quorum" || text == "local" || text == "one"
             ? ""
             : "must be all, quorum, local, one or a number";
}

void add_common(CLI::App& command, kv_options& options) {
  command.add_option("KEY", options.key, "The key")->required();
  add_address_option(command, options.nodes);
  command.add_option("--bucket", options.bucket, "Name or db of the bucket (default: the db in the URL, or 0)");
  command.add_option("--timeout", options.timeout_ms, "Milliseconds to wait for an answer")
      ->capture_default_str()
      ->check(CLI::Range(1, 3600000));
  command.add_option("--context-out", options.context_out, "Write the context to this file");
  command.add_flag("-v,--verbose", options.verbose, "Show the context on standard error");
}

/// @param letter "r" or "w".
void add_quorum_options(CLI::App& command, kv_options& options, const std::string& letter) {
  constexpr const char* values = "all|quorum|local|one|NUMBER";
  command.add_option("-" + letter, options.quorum, "Replicas that must answer (default: the bucket's " + letter + ")")
      ->type_name(values)
      ->check(check_quorum);
  command.add_option("--p" + letter, options.owners, "How many of them must be owners, not fallbacks")
      ->type_name(values)
      ->check(check_quorum);
}

void add_write_options(CLI::App& command, kv_options& options) {
  command.add_option("--context", options.context, "Context of the values to replace, or @FILE from --context-out");
  add_quorum_options(command, options, "w");
}

} // namespace

void add_kv_commands(CLI::App& app, action& chosen) {
  auto options = std::make_shared<kv_options>();
  auto* get_command = app.add_subcommand("get", "Print the value of a key; exit code 1 if there is none");
  add_common(*get_command, *options);
  add_quorum_options(*get_command, *options, "r");
  get_command->add_flag("--all", options->all, "Print all siblings, one per line, newest first");
  get_command->add_flag("--raw", options->raw, "Print the value without a trailing newline");
  get_command->footer(
      "Examples:\n  crema get greeting\n  crema get cart:7 --bucket carts --all --context-out cart.context");
  get_command->callback([options, &chosen] { chosen = [options] { return get(*options); }; });

  auto* put_command = app.add_subcommand("put", "Write the value of a key");
  add_common(*put_command, *options);
  put_command->add_option("VALUE", options->value, "The value; - reads it from standard input")->required();
  add_write_options(*put_command, *options);
  put_command->add_option("--ttl", options->ttl_ms, "Milliseconds after which the value expires")
      ->check(CLI::Range(uint64_t{1}, uint64_t{1} << 50));
  put_command->footer("Examples:\n  crema put greeting hello\n  crema put photo - < photo.jpg\n"
                      "  crema put cart:7 tea --bucket carts --context @cart.context\n"
                      "  crema put -- temperature -5");
  put_command->callback([options, &chosen] { chosen = [options] { return put(*options); }; });

  auto* del_command = app.add_subcommand("del", "Delete a key");
  add_common(*del_command, *options);
  add_write_options(*del_command, *options);
  del_command->footer("Example:\n  crema del greeting");
  del_command->callback(
      [options, &chosen] { chosen = [options] { return write(*options, {"KV.DEL", options->key}); }; });
}

} // namespace crema::cli
