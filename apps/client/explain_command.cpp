// crema explain: what each replica holds of a key.
#include "apps/client/any_node.hpp"
#include "apps/client/redis_url.hpp"
#include "apps/commands.hpp"
#include "apps/ctl/ctl_client.hpp"
#include "apps/ctl/status_table.hpp"
#include "apps/transfer/wall_clock.hpp"
#include "base/counted_noun.hpp"
#include "base/text.hpp"
#include "config/json_reader.hpp"
#include "config/json_text.hpp"
#include "protocol/topology/topology_costs.hpp"

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include <iostream>
#include <memory>

namespace crema::cli {

namespace {

using nlohmann::json;

struct explain_options {
  std::string key, bucket;
  std::vector<address> nodes;
  bool json = false;
};

std::string expiry_in_words(const json& value) {
  if (field_in(value, "expired") == true)
    return " (expired)";
  auto at = number_in(value, "expires_at");
  return at == 0 ? "" : " (expires in " + format_duration(at - std::min(at, ms_since_1970())) + ")";
}

std::string value_in_words(const json& replica) {
  constexpr size_t shown_max = 32, siblings_shown_max = 2;
  auto holds = text_in(replica, "holds");
  if (holds.empty() || holds == "nothing" || holds == "tombstone" || holds == "change")
    return holds.empty() ? "?" : "(" + holds + ")";
  auto values = list_in(replica, "values");
  if (replica.contains("elements"))
    return fmt::format("{}, {}, about {}{}", holds, protocol::number(number_in(replica, "elements"), "element"),
                       protocol::bytes_in_words(number_in(replica, "bytes")),
                       values.empty() ? "" : expiry_in_words(values.front()));
  values.resize(std::min(values.size(), siblings_shown_max));
  auto text = joined(values, " | ", [](const json& x) {
    auto beginning = text_in(x, "text");
    auto shown = beginning.size() <= shown_max ? '"' + beginning + '"'
                                               : fmt::format("\"{}...\" ({})", beginning.substr(0, shown_max / 2),
                                                             protocol::bytes_in_words(number_in(x, "bytes")));
    return shown + expiry_in_words(x);
  });
  auto siblings = number_in(replica, "siblings");
  return siblings > values.size() ? fmt::format("{} and {} more", text, siblings - values.size()) : text;
}

std::string format_replicas(const std::string& key, const json& told) {
  auto is_strong = text_in(told, "mode") == "strong";
  auto is_plain = key.size() <= 64 && all_of(key, [](char c) { return c > ' ' && c <= '~'; });
  auto fallbacks = texts_in(told, "fallbacks");
  auto text = fmt::format("key {} of bucket {} ({}): slot {}, partition {}\npreference list: {}{}\n\n",
                          is_plain ? key : config::quoted(key), harmless(text_in(told, "bucket")),
                          harmless(text_in(told, "mode")), number_in(told, "slot"), number_in(told, "partition"),
                          harmless(joined(texts_in(told, "preference_list"))),
                          fallbacks.empty() ? "" : harmless("; then the fallbacks " + joined(fallbacks)));
  std::vector<std::vector<std::string>> rows{
      {"node", "role", "state", "version", is_strong ? "log" : "clock", "value"}};
  for (const auto& x : list_in(told, "replicas")) {
    auto cell = [&x](const char* name) { return text_in(x, name).empty() ? "-" : text_in(x, name); };
    auto state = x.contains("hint_for")              ? "hint for " + joined(texts_in(x, "hint_for"))
                 : text_in(x, "state") != "complete" ? text_in(x, "state")
                 : !x.contains("behind")             ? "unconfirmed"
                 : field_in(x, "behind") == true     ? "behind"
                                                     : "current";
    rows.push_back(
        {cell("node"), cell("role"), state, cell("version"), cell(is_strong ? "log" : "clock"), value_in_words(x)});
  }
  auto agreement = text_in(told, "agreement");
  return text + format_table(rows, "") + "\n" +
         (agreement == "agree"    ? "all replicas agree\n"
          : agreement == "differ" ? "the replicas differ\n"
                                  : "not every replica could be asked\n");
}

int explain_key(const explain_options& options) {
  node_search search{options.nodes, call_timeout};
  auto bucket = options.bucket.empty() ? db_of_url_or("") : options.bucket;
  using words = std::vector<std::string>;
  while (auto client = search.next(bucket.empty() ? words{"KV.READY"} : words{"SELECT", bucket})) {
    auto reply = client->call({"KV.REPLICAS", options.key});
    if (reply && !reply->is_error()) {
      std::cout << (options.json ? reply->text + "\n" : format_replicas(options.key, parse_json(reply->text)));
      return exit_ok;
    }
    auto is_older = reply && reply->text.starts_with("ERR unknown command");
    search.give_up(is_older ? "it runs an older release, which has only KV.EXPLAIN"
                   : reply  ? reply->text
                            : client->error());
    if (reply && !is_older && !may_do_elsewhere(reply->text))
      break;
  }
  return failed(search.why());
}

} // namespace

void add_explain_command(CLI::App& app, action& chosen) {
  auto options = std::make_shared<explain_options>();
  auto* command = app.add_subcommand("explain", "Show where a key lives, and what each replica holds");
  command->add_option("KEY", options->key, "The key")->required();
  add_address_option(*command, options->nodes);
  command->add_option("--bucket", options->bucket, "Name or db of the bucket (default: the db in the URL, or 0)");
  command->add_flag("--json", options->json, "Print JSON");
  command->footer(
      "It asks each replica directly, and repairs nothing.\nExample:\n  crema explain cart:7 --bucket carts");
  command->callback([options, &chosen] { chosen = [options] { return explain_key(*options); }; });
}

} // namespace crema::cli
