#include "apps/import/key_sorter.hpp"

#include "apps/import/log_reader.hpp"
#include "base/bytes.hpp"

#include <algorithm>
#include <deque>
#include <queue>

namespace crema::cli::importer {

namespace {

using protocol::byte_reader;
using protocol::byte_writer;

/// A record begins with the db and the name, in a form that sorts as bytes.
void encode_sorted(const key_part& part, uint64_t file_bytes, byte_writer out) {
  out.varint(sizeof part.db + part.key.size());
  out.be64(part.db);
  out.raw(part.key);
  out.varint(file_bytes);
  out.bytes(part.value);
  out.bytes(part.content.type);
  out.varint(part.content.expires_at);
  out.varint(part.content.commands.size());
  for (const auto& command : part.content.commands) {
    out.varint(command.size());
    for (const auto& word : command)
      out.bytes(word);
  }
}

std::string_view name_in(std::string_view record) { return byte_reader{record}.bytes(); }

/// A file of sorted records, each behind its size.
struct sorted_run {
  explicit sorted_run(byte_file file) : size(file.size), in(std::move(file)) {}

  /// Leaves `record` empty at the end of the file.
  result<void> advance() {
    auto append = [this](std::string_view bytes) {
      record += bytes;
      return result<void>{};
    };
    record.clear();
    if (in.offset() == size)
      return {};
    CREMA_CHECK(read_bytes(in, sizeof(uint64_t), append));
    auto record_bytes = byte_reader{record}.u64();
    record.clear();
    CREMA_CHECK(read_bytes(in, record_bytes, append));
    return {};
  }

  uint64_t size;
  file_source in;
  std::string record;
};

class key_sorter final : public source_handler {
public:
  key_sorter(const file_source& in, source_handler& out, const std::string& spool_dir,
             const std::function<result<void>(uint64_t)>& after_part, heat_tier tier)
      : in_(in), out_(out), spool_dir_(spool_dir), after_part_(after_part), tier_(tier) {}

  result<void> on_part(key_part&& part) override {
    auto file_bytes = in_.offset() - std::exchange(last_offset_, in_.offset());
    if (part.heat < tier_.lowest || part.heat > tier_.highest)
      return {};
    const auto& content = part.content;
    if (content.number > 1 || !content.last || content.cancelled ||
        part.value.size() + content.bytes() > small_bytes_max)
      return out_.on_part(std::move(part));
    auto begin = buffer_.size();
    encode_sorted(part, file_bytes, byte_writer{buffer_});
    records_.emplace_back(begin, buffer_.size() - begin);
    held_bytes_ += file_bytes;
    if (buffer_.size() + records_.size() * sizeof records_.front() < run_bytes_max)
      return {};
    CREMA_CHECK(spill());
    return runs_.size() == runs_max ? drain() : result<void>{};
  }
  result<void> on_function(const std::string& code) override {
    return tier_.lowest == 0 ? out_.on_function(code) : result<void>{};
  }
  void on_unsupported(std::optional<uint64_t> db, const std::string& what) override { out_.on_unsupported(db, what); }
  void on_aux(std::string_view name, std::string_view value) override { out_.on_aux(name, value); }

  result<void> report() const { return after_part_(in_.offset() - held_bytes_); }

  /// Passes on all keys that are held back.
  result<void> drain() {
    if (runs_.empty())
      return take_sorted([this](std::string_view record) { return pass_on(record); });
    CREMA_CHECK(spill());
    auto is_later = [](const sorted_run* a, const sorted_run* b) { return name_in(a->record) > name_in(b->record); };
    std::priority_queue<sorted_run*, std::vector<sorted_run*>, decltype(is_later)> next{is_later};
    auto advance = [&next](sorted_run& run) -> result<void> {
      CREMA_CHECK(run.advance());
      if (!run.record.empty())
        next.push(&run);
      return {};
    };
    for (auto& run : runs_)
      CREMA_CHECK(advance(run));
    while (!next.empty()) {
      auto* first = next.top();
      next.pop();
      CREMA_CHECK(pass_on(first->record));
      CREMA_CHECK(advance(*first));
    }
    runs_.clear();
    return {};
  }

private:
  static constexpr size_t small_bytes_max = size_t{4} << 10, run_bytes_max = size_t{15} << 20, runs_max = 128;

  /// Visits the records of the buffer in order, and empties it.
  template <class Visit>
  result<void> take_sorted(const Visit& visit) {
    auto record_at = [this](auto place) { return std::string_view{buffer_}.substr(place.first, place.second); };
    std::sort(records_.begin(), records_.end(),
              [&](auto a, auto b) { return name_in(record_at(a)) < name_in(record_at(b)); });
    for (auto place : records_)
      CREMA_CHECK(visit(record_at(place)));
    records_.clear();
    buffer_.clear();
    return {};
  }

  result<void> spill() {
    constexpr size_t write_bytes = size_t{256} << 10;
    CREMA_TRY(auto file, byte_file::temporary(spool_dir_, "the sorted keys"));
    std::string bytes;
    auto write = [&](std::string_view record) -> result<void> {
      byte_writer{bytes}.u64(record.size());
      bytes += record;
      if (bytes.size() >= write_bytes) {
        CREMA_CHECK(file.append(bytes));
        bytes.clear();
      }
      return {};
    };
    CREMA_CHECK(take_sorted(write));
    CREMA_CHECK(file.append(bytes));
    runs_.emplace_back(std::move(file));
    return {};
  }

  result<void> pass_on(std::string_view record) {
    byte_reader in{record};
    byte_reader name{in.bytes()};
    key_part part;
    part.db = name.be64();
    part.key = name.rest();
    held_bytes_ -= in.varint();
    part.value = in.bytes();
    part.content.type = in.bytes();
    part.content.expires_at = in.varint();
    part.content.commands.resize(in.varint());
    for (auto& command : part.content.commands) {
      command.resize(in.varint());
      for (auto& word : command)
        word = in.bytes();
    }
    CREMA_CHECK(out_.on_part(std::move(part)));
    return report();
  }

  const file_source& in_;
  source_handler& out_;
  const std::string& spool_dir_;
  const std::function<result<void>(uint64_t)>& after_part_;
  heat_tier tier_;
  std::string buffer_;
  std::vector<std::pair<size_t, size_t>> records_; // The offset and size of each record in the buffer.
  std::deque<sorted_run> runs_;
  uint64_t last_offset_ = 0;
  uint64_t held_bytes_ = 0; // The bytes of the file that belong to keys that are held back.
};

} // namespace

std::vector<heat_tier> tiers_of(const keys_by_heat& keys) {
  constexpr size_t tiers_max = 8;                  // Each costs one more read of the file.
  std::vector<std::pair<size_t, uint64_t>> groups; // The lowest heat, and the number of keys.
  for (size_t heat = 0; heat < keys.size(); ++heat)
    if (keys[heat] > 0)
      groups.emplace_back(heat, keys[heat]);
  auto size_with_next = [](auto group) { return group->second + std::next(group)->second; };
  while (groups.size() > tiers_max) {
    auto smallest = groups.begin();
    for (auto group = smallest; std::next(group) != groups.end(); ++group)
      if (size_with_next(group) < size_with_next(smallest))
        smallest = group;
    smallest->second = size_with_next(smallest);
    groups.erase(std::next(smallest));
  }
  std::vector<heat_tier> tiers(1);
  for (size_t i = 1; i < groups.size(); ++i) {
    tiers.back().highest = groups[i].first - 1;
    tiers.push_back({groups[i].first, UINT8_MAX});
  }
  return tiers;
}

result<void> read_rdb_sorted(file_source& in, source_handler& out, const std::string& spool_dir,
                             const std::function<result<void>(uint64_t)>& after_part, heat_tier tier) {
  key_sorter sorter{in, out, spool_dir, after_part, tier};
  CREMA_CHECK(read_rdb(in, sorter, [&sorter] { return sorter.report(); }));
  return sorter.drain();
}

} // namespace crema::cli::importer
