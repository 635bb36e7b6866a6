// The commands of a transaction before EXEC. They are kept in the encoding of a request (request.cpp), so that neither
// queuing nor EXEC allocates anything per argument.
#pragma once

#include "base/large_buffer.hpp"
#include "protocol/modes/strong/request.hpp"

namespace crema::protocol::strong {

class queued_commands {
public:
  void add(const std::vector<std::string_view>& args) {
    offsets_.push_back(encoded_.size());
    append_command(encoded_, args);
  }
  /// Takes the result of append_command(), and copies the smaller of the two buffers.
  void add_encoded(std::string command) {
    offsets_.push_back(encoded_.size());
    if (command.size() > encoded_.size()) {
      encoded_ = std::move(command.insert(0, encoded_));
    } else {
      reserve_for_request(encoded_, command.size());
      encoded_ += command;
    }
  }
  size_t size() const { return offsets_.size(); }
  size_t bytes() const { return encoded_.size(); }
  bool empty() const { return offsets_.empty(); }

  std::string_view name(size_t i) const {
    auto in = reader_at(i);
    in.varint();
    return in.bytes();
  }
  /// The views are valid until the next add().
  std::vector<std::string_view> args(size_t i) const {
    auto in = reader_at(i);
    std::vector<std::string_view> all(in.varint());
    for (auto& argument : all)
      argument = in.bytes();
    return all;
  }

  /// Leaves no commands.
  std::string take_request(const std::vector<watched_key>& watched) {
    return encode_transaction(std::exchange(offsets_, {}).size(), std::exchange(encoded_, {}), watched);
  }

private:
  byte_reader reader_at(size_t i) const { return byte_reader{std::string_view{encoded_}.substr(offsets_[i])}; }

  std::string encoded_;
  std::vector<size_t> offsets_;
};

} // namespace crema::protocol::strong
