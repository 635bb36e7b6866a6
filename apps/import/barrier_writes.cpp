#include "apps/import/barrier_writes.hpp"

#include "apps/transfer/collection_export.hpp"
#include "commands/scripting/script_header.hpp"

namespace crema::cli::importer {

namespace {

result<void> copy_from_snapshot(batch_writer& writer, const bucket_facts& from, const std::string& key,
                                const bucket_facts& to, const std::string& new_key) {
  CREMA_TRY(auto* nodes, writer.target().nodes_in(from));
  CREMA_TRY(auto opened, open_partition_of(*nodes, from.name, key));
  CREMA_TRY(auto told, ask_for_snapshot(*nodes, opened.partition, {"READ", opened.id, key}));
  auto found = told.elements.empty() ? resp_reply{} : std::move(told.elements[0]);
  if (collection_export::applies_to(found)) {
    collection_export parts{*nodes, opened, key, found};
    for (auto is_last = false; !is_last;) {
      CREMA_CHECK(writer.target().nodes_in(from));
      CREMA_TRY(auto part, parts.next());
      is_last = part.last;
      auto expires_at = part.expires_at;
      CREMA_CHECK(writer.rewrite(to, commands_for_part({0, new_key, {}, std::move(part)}, expires_at)));
    }
  } else if (found.elements.size() == 3) { // [version, [value], [expiry]]
    key_part part{0, new_key, std::move(found.elements[1].elements.at(0).text), {"string"}};
    auto expires_at = static_cast<uint64_t>(std::max<int64_t>(found.elements[2].elements.at(0).integer, 0));
    CREMA_CHECK(writer.rewrite(to, commands_for_part(std::move(part), expires_at)));
  }
  CREMA_CHECK(writer.target().ask(&from, {{"KV.SNAPSHOT", opened.partition, "CLOSE", opened.id}}));
  return {};
}

} // namespace

result<void> copy_between(batch_writer& writer, const bucket_facts& from, const std::string& key,
                          const bucket_facts& to, const std::string& new_key) {
  constexpr int attempts_max = 10;
  for (int attempt = 1;; ++attempt) {
    auto copied = copy_from_snapshot(writer, from, key, to, new_key);
    if (copied || !has_snapshot_ended(copied.error()) || attempt == attempts_max)
      return copied;
  }
}

result<void> load_library(batch_writer& writer, const std::string& code) {
  auto name = read_library_name(code);
  if (name && writer.state().libraries.insert(*name).second)
    CREMA_CHECK(writer.save());
  auto loaded = writer.target().ask(nullptr, {{"FUNCTION", "LOAD", "REPLACE", code}});
  if (loaded)
    return {};
  if (loaded.error().why == errc::shutting_down)
    return unexpected{loaded.error()};
  return writer.refuse("function library " + name.value_or("") + " was refused: " + loaded.error().text);
}

result<void> delete_library(batch_writer& writer, const std::string& name) {
  if (!writer.state().libraries.contains(name))
    return {};
  auto deleted = writer.target().ask(nullptr, {{"FUNCTION", "DELETE", name}});
  if (!deleted && deleted.error().text != "Library not found")
    return unexpected{deleted.error()};
  writer.state().libraries.erase(name);
  return {};
}

} // namespace crema::cli::importer
