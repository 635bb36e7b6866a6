#include "gateway/client/pipeline.hpp"

#include "gateway/wire/writer.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

namespace crema::gateway::resp {

namespace {

// An output buffer above this is given back once it is written.
constexpr size_t output_bytes_kept = size_t{16} * 1024;

} // namespace

bool pipeline::has_room(size_t window) const {
  auto waits = blocked_ == blocked::by_key ? locks_.conflicts(blocked_hash_, blocked_write_)
                                           : blocked_ == blocked::until_empty && !empty();
  return !waits && size() < window && bytes_in_flight_ < bytes_in_flight_max &&
         out_.size() - sent_ + bytes_ready_ < unsent_bytes_max && reads_in_flight_ < read_window_;
}

bool pipeline::wait_for_all() {
  if (!empty())
    blocked_ = blocked::until_empty;
  return !empty();
}

bool pipeline::wait_for_key(uint64_t hash, bool write) {
  if (!locks_.conflicts(hash, write))
    return false;
  blocked_ = blocked::by_key;
  blocked_hash_ = hash;
  blocked_write_ = write;
  return true;
}

void pipeline::note_read_size(size_t bytes) {
  if (bytes * read_window_ > read_bytes_expected_max)
    read_window_ = std::max<size_t>(1, read_bytes_expected_max / bytes);
  else if (read_window_ < commands_in_flight_max)
    ++read_window_;
}

void pipeline::account(const pending_command& command) {
  bytes_in_flight_ += command.bytes;
  reads_in_flight_ += command.write ? 0 : 1;
}

uint64_t pipeline::push(pending_command&& command, std::string_view text) {
  command.bytes = text.size();
  account(command);
  auto sequence = queue_.push(std::move(command));
  queue_.head_of(sequence).take(text);
  return sequence;
}

void pipeline::lock(pending_command& command) {
  command.locked = true;
  locks_.acquire(command.hash, command.write);
  for (auto hash : command.more_hashes)
    locks_.acquire(hash, command.write);
}

void pipeline::unlock(pending_command& command) {
  if (!std::exchange(command.locked, false))
    return;
  locks_.release(command.hash, command.write);
  for (auto hash : command.more_hashes)
    locks_.release(hash, command.write);
}

bool pipeline::conflicts(const pending_command& command) const {
  auto is_locked = [&](uint64_t hash) { return locks_.conflicts(hash, command.write); };
  return is_locked(command.hash) || std::any_of(command.more_hashes.begin(), command.more_hashes.end(), is_locked);
}

void pipeline::finish(uint64_t sequence, size_t bytes) {
  auto& command = at(sequence);
  command.done = true;
  unlock(command);
  bytes_in_flight_ -= command.bytes;
  reads_in_flight_ -= command.write ? 0 : 1;
  if (!command.write && !command.sizes_reads)
    note_read_size(bytes);
  bytes_ready_ += command.rest_bytes();
  if (sequence == queue_.head())
    pop_answered();
  else
    bytes_ready_ += command.text.size();
}

void pipeline::pop_answered() {
  while (!queue_.front().rest) {
    if (!pops_.empty())
      pops_.on_output(queue_.head(), sent_in_all_ + unsent().size());
    queue_.pop();
    if (!after_reply_.empty())
      out_ += std::exchange(after_reply_, {});
    if (empty() || !queue_.front().done)
      break;
    bytes_ready_ -= queue_.front().text.size();
    out_ += queue_.front().text;
  }
  barrier_ = barrier_ && !empty();
}

void pipeline::write_next_step() {
  auto& command = queue_.front();
  out_.clear();
  if (!command.rest->write_next(out_))
    return;
  bytes_ready_ -= command.rest_bytes();
  command.rest.reset();
  pop_answered();
}

void pipeline::reopen(uint64_t sequence) {
  auto& command = at(sequence);
  bytes_ready_ -= command.text.size() + command.rest_bytes();
  command.text.clear();
  command.rest.reset();
  command.done = false;
  account(command);
  lock(command);
}

std::string& pipeline::begin_reply() {
  scratch_.clear();
  return empty() ? out_ : scratch_;
}

void pipeline::end_reply() {
  if (empty())
    return;
  pending_command ready;
  ready.done = true;
  ready.text = std::exchange(scratch_, {});
  bytes_ready_ += ready.text.size();
  queue_.push(std::move(ready));
}

void pipeline::add_errors(std::string_view error, size_t times) {
  scratch_.clear();
  writer(scratch_).error(error);
  for (auto size = scratch_.size() * times; scratch_.size() < size;)
    scratch_.append(scratch_, 0, size - scratch_.size());
  if (empty()) {
    out_ += scratch_;
  } else if (queue_.back().complete) {
    end_reply();
  } else {
    queue_.back().text += scratch_;
    bytes_ready_ += scratch_.size();
  }
}

void pipeline::sent(size_t size) {
  sent_ += size;
  sent_in_all_ += size;
  assert(sent_ <= out_.size());
  if (sent_ < out_.size()) {
    if (sent_ > output_bytes_kept && sent_ > out_.size() / 2) { // A slow reader must not make what it has read pile up.
      out_.erase(0, sent_);
      sent_ = 0;
    }
    return;
  }
  sent_ = 0;
  if (is_amid_reply())
    write_next_step();
  else if (out_.capacity() > output_bytes_kept)
    std::string().swap(out_);
  else
    out_.clear();
}

} // namespace crema::gateway::resp
