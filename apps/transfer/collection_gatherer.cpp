#include "apps/transfer/collection_gatherer.hpp"

#include "commands/convergence.hpp"

#include <fmt/format.h>

#include <utility>

namespace crema::cli {

members_size size_of_members(const collection_part& part) {
  members_size size;
  auto has_scores = part.type == "zset";
  for (const auto& command : part.commands) {
    size.members += (command.size() - 1) / (part.type == "set" ? 1 : 2);
    for (size_t i = 1; i < command.size(); ++i)
      size.bytes += has_scores && i % 2 == 1 ? sizeof(double) : command[i].size();
  }
  return size;
}

std::optional<result<collection_part>> collection_gatherer::add(collection_part&& part) {
  if (part.number == 1)
    *this = collection_gatherer{limit_};
  if (part.cancelled)
    return std::nullopt;
  whole_.type = part.type;
  whole_.expires_at = part.expires_at;
  auto added = size_of_members(part);
  size_ = {size_.members + added.members, size_.bytes + added.bytes};
  const auto& most = commands::convergent_max;
  if (part.type == "list" || part.type == "stream")
    flaw_ = "a " + part.type;
  else if (part.earliest_deadline() != 0)
    flaw_ = "a hash with expiring fields";
  else if (limit_ == limit::of_clients && size_.members > most.members)
    flaw_ = fmt::format("a {} of more than {} members", part.type, most.members);
  else if (limit_ == limit::of_clients && size_.bytes > most.bytes)
    flaw_ = fmt::format("a {} of more than {} MiB", part.type, most.bytes >> 20);
  if (flaw_.empty())
    for (auto& command : part.commands)
      append(std::move(command));
  if (!part.last)
    return std::nullopt;
  auto done = std::exchange(*this, collection_gatherer{limit_});
  return done.flaw_.empty() ? result<collection_part>{std::move(done.whole_)} : fail(std::move(done.flaw_));
}

void collection_gatherer::append(command_words&& command) {
  constexpr size_t command_members_max = 2000, command_bytes_max = size_t{256} << 10;
  size_t width = whole_.type == "set" ? 1 : 2;
  auto& all = whole_.commands;
  for (size_t i = 1; i < command.size(); ++i) {
    auto is_full =
        all.empty() || all.back().size() > width * command_members_max || last_command_bytes_ > command_bytes_max;
    if (is_full && (i - 1) % width == 0) {
      all.push_back({command.front()});
      last_command_bytes_ = 0;
    }
    last_command_bytes_ += command[i].size();
    all.back().push_back(std::move(command[i]));
  }
}

} // namespace crema::cli
