#include "apps/transfer/cluster_settings.hpp"

#include "base/result.hpp"

#include <algorithm>

namespace crema::cli {

namespace {

constexpr const char* events_setting = "notify-keyspace-events";

result<resp_reply> ask_or_fail(pipeline& nodes, const std::vector<std::string>& words) {
  auto told = nodes.ask(words);
  if (!told || told->is_error())
    return fail(told ? without_code(told->text) : nodes.why());
  return std::move(*told);
}

result<std::string> read_events(pipeline& nodes) {
  CREMA_TRY(auto told, ask_or_fail(nodes, {"CONFIG", "GET", events_setting}));
  return told.elements.size() == 2 ? told.elements[1].text : "";
}

/// Only a client of a strong bucket may turn keyspace events on. Without such a bucket, the node gives the reason.
void select_strong_bucket(pipeline& nodes) {
  const auto& buckets = nodes.buckets();
  auto strong = std::find_if(buckets.begin(), buckets.end(), [](const auto& b) { return b.strong; });
  if (strong != buckets.end())
    nodes.select(strong->name);
}

result<void> restore_libraries(pipeline& nodes, const cluster_settings& saved, bool overwrite,
                               std::vector<std::string>& notes, failures& failed_ones) {
  CREMA_TRY(auto present, read_libraries(nodes));
  size_t loaded = 0;
  for (const auto& code : saved.libraries) {
    if (std::find(present.begin(), present.end(), code) != present.end())
      continue;
    std::vector<std::string> words{"FUNCTION", "LOAD", code};
    if (overwrite)
      words.insert(words.end() - 1, "REPLACE");
    if (auto told = ask_or_fail(nodes, words))
      ++loaded;
    else if (!overwrite && told.error().text.find("already exists") != std::string::npos)
      notes.push_back(told.error().text + ", and stays as it is here (--overwrite replaces a library)");
    else
      failed_ones.add("a function library was not restored: " + told.error().text);
  }
  if (loaded > 0)
    notes.push_back("function libraries restored: " + std::to_string(loaded));
  return {};
}

result<void> restore_events(pipeline& nodes, const cluster_settings& saved, bool overwrite,
                            std::vector<std::string>& notes) {
  CREMA_TRY(auto present, read_events(nodes));
  if (present == saved.keyspace_events)
    return {};
  if (present.empty() || overwrite)
    CREMA_CHECK(ask_or_fail(nodes, {"CONFIG", "SET", events_setting, saved.keyspace_events}));
  else
    notes.push_back(std::string{events_setting} + " stays " + present + "; the backup has " + saved.keyspace_events);
  return {};
}

} // namespace

result<std::vector<std::string>> read_libraries(pipeline& nodes) {
  std::vector<std::string> all;
  auto told = ask_or_fail(nodes, {"FUNCTION", "LIST", "WITHCODE"});
  if (!told && told.error().text.rfind("unknown ", 0) == 0) // The node is of a release without functions.
    return all;
  if (!told)
    return unexpected{told.error()};
  for (auto& library : told->elements)
    for (size_t i = 0; i + 1 < library.elements.size(); i += 2)
      if (library.elements[i].text == "library_code")
        all.push_back(std::move(library.elements[i + 1].text));
  return all;
}

std::vector<std::string> save_cluster_settings(pipeline& nodes, cluster_settings& saved) {
  std::vector<std::string> notes;
  if (auto libraries = read_libraries(nodes))
    saved.libraries = std::move(*libraries);
  else
    notes.push_back("function libraries are not in this backup: " + libraries.error().text);
  if (auto events = read_events(nodes))
    saved.keyspace_events = std::move(*events);
  else
    notes.push_back(std::string{events_setting} + " is not in this backup: " + events.error().text);
  return notes;
}

std::vector<std::string> restore_cluster_settings(pipeline& nodes, const cluster_settings& saved, bool overwrite,
                                                  failures& failed_ones) {
  std::vector<std::string> notes;
  if (saved.libraries.empty() && saved.keyspace_events.empty())
    return notes;
  if (nodes.learn_buckets()) // The restore may have created the first strong bucket.
    select_strong_bucket(nodes);
  if (!saved.libraries.empty())
    if (auto done = restore_libraries(nodes, saved, overwrite, notes, failed_ones); !done)
      failed_ones.add("function libraries were not restored: " + done.error().text);
  if (!saved.keyspace_events.empty())
    if (auto done = restore_events(nodes, saved, overwrite, notes); !done)
      failed_ones.add(std::string{events_setting} + " was not restored: " + done.error().text);
  return notes;
}

} // namespace crema::cli
