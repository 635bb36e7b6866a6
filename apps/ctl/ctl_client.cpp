#include "apps/ctl/ctl_client.hpp"

#include "apps/client/any_node.hpp"
#include "apps/client/socket_address.hpp"
#include "config/json_reader.hpp"
#include "config/json_text.hpp"

namespace crema::cli {

std::optional<answer> ask(resp_client& client, const std::vector<std::string>& words, std::string& why) {
  auto reply = client.call(words);
  if (!reply || reply->is_error()) {
    why = reply ? without_code(reply->text) : client.error();
    return std::nullopt;
  }
  std::vector<config::problem> problems;
  auto tree = config::read_json(reply->text, problems); // Bounds the nesting.
  if (!tree || !tree->is_object()) {
    why = to_string(client.where()) + " does not answer " + words.front() + " like a node of crema";
    return std::nullopt;
  }
  if (is_socket(client.where()))
    for (const auto& m : members_in(*tree))
      if (m.name == text_in(*tree, "node"))
        reach_by_socket(m.where, client.where());
  return answer{reply->text, std::move(*tree), client.where()};
}

std::optional<answer> ask_at(const std::vector<address>& nodes, const std::vector<std::string>& words, std::string& why,
                             std::chrono::seconds timeout) {
  node_search search{nodes, timeout};
  // Drained nodes answer it too, and those that are not ready yet.
  if (auto client = search.next({"CONFIG", "GET", "port"}))
    return ask(*client, words, why);
  why = search.why();
  return std::nullopt;
}

std::vector<member> members_in(const nlohmann::json& told) {
  std::vector<member> members;
  for (const auto& m : list_in(told, "members"))
    members.push_back({text_in(m, "name"), {text_in(m, "host"), static_cast<uint16_t>(number_in(m, "resp_port"))}});
  return members;
}

bool is_vacated_and_down(const nlohmann::json& entry) {
  return entry.contains("vacated") && (text_in(entry, "state") != "up" || entry.contains("unfit"));
}

std::vector<member> members_to_ask(const nlohmann::json& status) {
  nlohmann::json expected{{"members", nlohmann::json::array()}};
  for (const auto& m : list_in(status, "members"))
    if (!is_vacated_and_down(m))
      expected["members"].push_back(m);
  return members_in(expected);
}

std::string dump(const nlohmann::json& tree) { return json_text(tree) + "\n"; }

} // namespace crema::cli
