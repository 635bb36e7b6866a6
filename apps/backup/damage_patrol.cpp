#include "apps/backup/damage_patrol.hpp"

#include "apps/backup/packed_file.hpp"

#include <algorithm>
#include <utility>

namespace crema::cli {

std::string damage_patrol::visit(archive& backups) {
  const auto* newest = backups.newest_complete();
  if (newest == nullptr)
    return {};
  std::vector<const file_facts*> files;
  for (const auto& b : newest->buckets)
    for (const auto* saved : backups.chain_of(*newest, b.name()))
      for (const auto& part : saved->parts)
        files.insert(files.end(), {&part.values, &part.keys});
  std::vector<std::pair<std::string, std::optional<uint64_t>>> sizes; // The size of a manifest is not known.
  sizes.reserve(files.size());
  for (const auto* file : files)
    sizes.emplace_back(file->name, file->bytes);
  for (const auto* x = newest; x != nullptr; x = x->base() < x->number ? backups.find(x->base()) : nullptr)
    sizes.emplace_back(archive::manifest_of(x->number), std::nullopt);
  for (size_t i = 0; i < std::min(sizes.size(), sizes_per_visit); ++i) {
    const auto& [name, bytes] = sizes[next_size_++ % sizes.size()];
    if (auto found = backups.target().size_of(name); found && (!*found || **found != bytes.value_or(**found)))
      return name + (*found ? " has another size" : " is missing");
  }

  constexpr int64_t file_bytes_min = int64_t{8} << 10, saved_max = 60 * read_bytes_per_s;
  auto now = std::chrono::steady_clock::now();
  auto elapsed_ms = (now - std::exchange(visited_, now)) / std::chrono::milliseconds{1};
  credit_bytes_ = std::min(credit_bytes_ + elapsed_ms * read_bytes_per_s / 1000, saved_max);
  for (size_t i = 0; i < std::min(files.size(), sizes_per_visit) && credit_bytes_ > 0; ++i) {
    const auto& file = *files[next_read_++ % files.size()];
    credit_bytes_ -= std::max(static_cast<int64_t>(file.bytes), file_bytes_min);
    if (auto why = damage_of(backups.target(), file); why.starts_with("is "))
      return file.name + " " + why;
  }
  return {};
}

} // namespace crema::cli
