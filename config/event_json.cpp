#include "config/event_json.hpp"

#include "config/json_reader.hpp"
#include "config/json_text.hpp"
#include "config/loose_json.hpp"

#include <algorithm>

namespace crema::config {

std::string events_to_json(const std::vector<protocol::event>& events) {
  auto list = nlohmann::json::array();
  for (const auto& x : events)
    list.push_back({{"time_us", x.time_us},
                    {"node", x.node},
                    {"kind", protocol::event_kind_names.at(static_cast<size_t>(x.kind))},
                    {"text", x.text},
                    {"user", x.user},
                    {"address", x.address}});
  return json_text(nlohmann::json{{"events", std::move(list)}});
}

result<std::vector<protocol::event>> events_from_json(std::string_view text) {
  std::vector<problem> problems;
  auto tree = read_json(text, problems);
  if (!tree || !field_in(*tree, "events").is_array())
    return fail("the list of events is malformed");
  const auto& names = protocol::event_kind_names;
  std::vector<protocol::event> events;
  for (const auto& x : list_in(*tree, "events"))
    if (const auto* kind = std::find(names.begin(), names.end(), text_in(x, "kind")); kind != names.end())
      events.push_back({static_cast<protocol::event_kind>(kind - names.begin()), text_in(x, "text"), text_in(x, "user"),
                        text_in(x, "address"), text_in(x, "node"), number_in(x, "time_us")});
  return events;
}

} // namespace crema::config
