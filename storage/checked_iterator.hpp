// The only way to iterate over the database. It stops at the first read error, even one that RocksDB drops
// (read_watch.hpp), so the entries that it has shown are always a correct prefix. Damage fails the store.
#pragma once

#include "storage/read_watch.hpp"
#include "storage/rocksdb_open.hpp"

#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace crema::storage {

class checked_iterator {
public:
  /// @param end the exclusive upper bound, if there is one.
  /// @param begin the inclusive lower bound, for an iterator that goes backwards.
  checked_iterator(database& db, column_family which, rocksdb::ReadOptions options,
                   const std::optional<std::string>& end, std::string begin = {})
      : health_(*db.health), begin_(std::move(begin)), end_(end.value_or("")), lower_bound_(begin_), bound_(end_) {
    options.iterate_lower_bound = !begin_.empty() ? &lower_bound_ : nullptr;
    options.iterate_upper_bound = end ? &bound_ : nullptr;
    read_watch watch{fault_, read_watch::call::new_iterator};
    it_.reset(db.db->NewIterator(options, db.families[which]));
  }
  checked_iterator(const checked_iterator&) = delete;
  checked_iterator& operator=(const checked_iterator&) = delete;

  void seek(std::string_view key) {
    step([&] { it_->Seek(key); });
  }
  void next() {
    step([&] { it_->Next(); });
  }
  /// Goes to the last key before the upper bound. @pre There is such a bound.
  void seek_last() {
    step([&] { it_->SeekForPrev(bound_); });
  }
  void previous() {
    step([&] { it_->Prev(); });
  }
  bool valid() const { return valid_; }
  std::string_view key() const { return it_->key().ToStringView(); }
  std::string_view value() const { return it_->value().ToStringView(); }

  /// After an error other than Incomplete the iterator is of no further use.
  rocksdb::Status outcome() const { return fault_.ok() ? it_->status() : fault_; }
  /// The key at which an Incomplete iterator has stopped.
  rocksdb::Status stopped_at(std::string& key) { return it_->GetProperty("rocksdb.iterator.internal-key", &key); }

private:
  template <class Move>
  void step(Move move) {
    read_watch watch{fault_, read_watch::call::iterator_step};
    if (health_.is_damaged())
      fault_ = rocksdb::Status::Corruption();
    if (fault_.ok())
      move();
    valid_ = fault_.ok() && it_->Valid();
    if (!valid_)
      health_.note(outcome());
  }

  database_health& health_;
  std::string begin_, end_;
  rocksdb::Slice lower_bound_, bound_; ///< RocksDB points to them.
  std::unique_ptr<rocksdb::Iterator> it_;
  rocksdb::Status fault_;
  bool valid_ = false;
};

} // namespace crema::storage
