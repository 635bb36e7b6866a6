#include "apps/backup/paged_key.hpp"

#include "commands/collections/paged_string.hpp"
#include "commands/export.hpp"
#include "config/json_reader.hpp"
#include "protocol/modes/strong/records.hpp"

#include <utility>

namespace crema::cli {

using protocol::strong::page_prefix;

std::string saved_page_name(uint32_t partition, std::string_view name) {
  std::string saved{page_prefix};
  protocol::byte_writer{saved}.be16(static_cast<uint16_t>(partition));
  return saved.append(name.substr(page_prefix.size()));
}

std::string page_name_in_partition(std::string_view saved_name) {
  return protocol::strong::full_page_name(
      saved_name.substr(std::min(saved_name.size(), page_prefix.size() + sizeof(uint16_t))));
}

std::optional<uint32_t> partition_of_page(std::string_view saved_name) {
  if (!protocol::strong::is_page_name(saved_name))
    return std::nullopt;
  return protocol::byte_reader{saved_name.substr(page_prefix.size())}.be16();
}

result<void> page_spool::add(const saved_key& page) {
  auto decoded = protocol::decode_page(page.record);
  if (!decoded)
    return fail("a page of a collection is damaged");
  if (auto partition = partition_of_page(page.key); std::exchange(partition_, partition) != partition) {
    file_.discard();
    places_.clear();
  }
  places_[page_name_in_partition(page.key).substr(page_prefix.size())] = {file_.size(), decoded->body.size()};
  return file_.append(decoded->body);
}

result<std::string> page_spool::read(const std::string& name) const {
  auto found = places_.find(name);
  return found != places_.end() ? file_.read(found->second.first, found->second.second) : fail("a page is missing");
}

std::optional<commands::entry> paged_key::read(const std::string& /*key*/) {
  auto stored = protocol::decode_lww(head_.record);
  return stored ? std::optional{protocol::strong::entry_of(*stored)} : std::nullopt;
}

std::string paged_key::read_page(const std::string& name) {
  auto body = pages_.read(name);
  if (!body)
    throw commands::request_aborted{body.error().text};
  return std::move(*body);
}

result<saved_key> paged_key::next() try {
  commands::keyspace keys{*this, 0};
  const auto* holds = keys.find(head_.key);
  if (holds == nullptr)
    throw commands::request_aborted{"its head is damaged"};
  saved_key line{head_.key, head_.version, {}};
  if (holds->type == commands::value_type::string) {
    line.values.push_back({commands::read_string(keys, holds, 0, SIZE_MAX), holds->expires_at});
    return line;
  }
  auto& part = line.part.emplace(
      collection_part{std::string{commands::type_name(holds->type)}, ++parts_, false, false, holds->expires_at});
  cursor_ = commands::export_commands(keys, head_.key, cursor_, part.commands);
  part.last = cursor_ == 0;
  return line;
} catch (const commands::request_aborted& x) {
  return fail("key " + config::quoted(head_.key) + " cannot be read from the backup: " + x.error);
}

} // namespace crema::cli
