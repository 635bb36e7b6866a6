// The interface through which commands record and query the uses of keys. Eviction chooses its victims by them.
#pragma once

#include "commands/spec.hpp"

#include <optional>
#include <string>

namespace crema::commands {

class keyspace;

class key_uses {
public:
  virtual ~key_uses() = default;

  /// Called after each command.
  virtual void on_command(const command_spec& command, const arguments& args, const keyspace& keys) = 0;
  /// Replaces what is known of the key. @param frequency as frequency_of() returns it.
  virtual void restore(const std::string& key, uint64_t idle_seconds, std::optional<uint64_t> frequency) = 0;

  /// True under an LFU policy.
  virtual bool counts_frequency() const = 0;
  virtual uint64_t idle_seconds_of(const std::string& key) = 0;
  /// On the scale of Redis' counter: 5 for a new key, and at most 255.
  virtual uint64_t frequency_of(const std::string& key) = 0;
};

} // namespace crema::commands
