#include "apps/transfer/collection_gatherer.hpp"

#include "commands/convergence.hpp"

#include <fmt/format.h>

#include <utility>

namespace crema::cli {

std::optional<result<collection_part>> collection_gatherer::add(collection_part&& part) {
  if (part.number == 1)
    *this = collection_gatherer{limit_};
  if (part.cancelled)
    return std::nullopt;
  whole_.type = part.type;
  whole_.expires_at = part.expires_at;
  if (part.type == "list" || part.type == "stream")
    flaw_ = "a " + part.type;
  for (auto command = part.commands.begin(); command != part.commands.end() && flaw_.empty(); ++command) {
    count(*command);
    whole_.commands.push_back(std::move(*command));
  }
  if (!part.last)
    return std::nullopt;
  auto done = std::exchange(*this, collection_gatherer{limit_});
  return done.flaw_.empty() ? result<collection_part>{std::move(done.whole_)} : fail(std::move(done.flaw_));
}

void collection_gatherer::count(const command_words& command) {
  members_ += (command.size() - 1) / (whole_.type == "set" ? 1 : 2);
  auto has_scores = whole_.type == "zset";
  for (size_t i = 1; i < command.size(); ++i)
    bytes_ += has_scores && i % 2 == 1 ? sizeof(double) : command[i].size();
  uint64_t factor = limit_ == limit::of_restores ? commands::replacing_factor : 1;
  uint64_t members_max = factor * commands::convergent_max.members, bytes_max = factor * commands::convergent_max.bytes;
  if (deadline_set_by(command) != 0)
    flaw_ = "a hash with expiring fields";
  else if (members_ > members_max)
    flaw_ = fmt::format("a {} of more than {} members", whole_.type, members_max);
  else if (bytes_ > bytes_max)
    flaw_ = fmt::format("a {} of more than {} MiB", whole_.type, bytes_max >> 20);
}

} // namespace crema::cli
