// The rows in which a vnode keeps its large keys. They are local to the replica. Names and contents are persisted:
//
//   0                                  varint last id | varint ids whose rows are garbage
//   varint rows_id 's' slot name       bytes live | bytes wholly reset runs | `seen`
//   varint rows_id 'r' slot name       one byte, if the slot has a live run
//   varint rows_id 'q' be64 number     slot name, in the queue of untidy slots
//   varint rows_id 'j' be64 number     an entry of the journal (journal.hpp)
//   varint index_id u8 kind [number]   the head or a page of the index (member_index.hpp), as in data/page.hpp
//
// A new id counts as garbage until a head uses it, so a crash during a rebuild leaves nothing behind.
#pragma once

#include "protocol/convergent/slot.hpp"

#include <functional>
#include <map>
#include <set>

namespace crema::protocol::convergent {

/// Thrown if the rows of a key are malformed, or do not fit its head.
struct damaged_rows {};

/// Reads see all earlier writes. Each function throws if the store fails.
class row_store {
public:
  using visitor = std::function<bool(std::string_view name, std::string_view row)>;
  static constexpr std::string_view ids_row{"\0", 1};

  virtual ~row_store() = default;
  /// Empty: there is no such row.
  virtual std::string get(std::string_view name) = 0;
  /// Visits the rows after a name until `visit` returns false. An empty row is a gap among erased ones.
  virtual void scan(std::string_view after, const visitor& visit) = 0;
  /// Atomic with the effects that follow. @param row empty erases it. @param patch if set, it is stored instead.
  virtual void put(std::string_view name, std::string_view row, std::string_view patch) = 0;
  /// For the many rows of an id that no head uses. Reads see them after flush().
  virtual void put_unused(std::string_view name, std::string_view row) = 0;
  virtual void flush() = 0;
};

enum class row_kind : char { slot = 's', has_run = 'r', untidy = 'q', journal = 'j' };
std::string row_prefix(uint64_t id);
std::string row_name(uint64_t id, row_kind kind, std::string_view rest = {});
std::string row_name(uint64_t id, row_kind kind, uint64_t number);

std::string encode_row(const encoded_slot& slot);
/// The result points into both arguments.
encoded_slot decode_row(std::string_view name, std::string_view row);
slot_content content_of(const encoded_slot& slot);

using row_scanner = std::function<void(std::string_view after, const row_store::visitor& visit)>;
/// Visits the rows with this prefix, by the rest of their names. It begins behind `after`, and wraps around.
void scan_prefix(const row_scanner& scan, const std::string& prefix, std::string_view after,
                 const row_store::visitor& visit);

/// The rows as one operation on a key sees them. Its changes wait for commit(), so it can be given up until then.
class row_changes {
public:
  explicit row_changes(row_store* store) : store_(store) {}

  std::string get(const std::string& name) const;
  /// Sees only committed rows.
  row_scanner scanner() const {
    return [this](std::string_view after, const row_store::visitor& visit) { store_->scan(after, visit); };
  }
  void put(std::string name, std::string row, std::string patch = {});
  /// Forgets all changes. From now on only rows of new ids are written, and they do not wait.
  void start_over();
  uint64_t new_id();
  void discard(uint64_t id) { discarded_.push_back(id); }
  /// The caller stores the head in the same batch.
  void commit();

private:
  row_store* store_;
  std::map<std::string, std::pair<std::string, std::string>> changes_;
  std::vector<uint64_t> created_, discarded_;
  bool is_rebuilding_ = false;
};

/// Erases about `rows_max` rows of garbage. @param after the last erased row, which is kept between the calls.
/// @pre No operation on a key is under way. @returns false if there was no garbage.
bool sweep_garbage(row_store& store, std::string& after, size_t rows_max);
/// Writes the row of ids anew, because damage may have taken it. @param used the ids of all heads.
void recover_ids(row_store& store, const std::set<uint64_t>& used);

} // namespace crema::protocol::convergent
