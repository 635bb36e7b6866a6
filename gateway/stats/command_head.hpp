// The first bytes of a command in flight, as its client sent them. They are cheap to keep, and enough to show in
// SLOWLOG what was slow.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace crema::gateway::resp {

class command_head {
public:
  void take(std::string_view command) {
    size_ = static_cast<uint8_t>(std::min(command.size(), bytes_.size()));
    std::copy_n(command.begin(), size_, bytes_.begin());
  }
  /// Its arguments, as far as they are here; what is left out is said in words, as Redis does.
  std::vector<std::string> arguments() const;

private:
  uint8_t size_ = 0;
  std::array<char, 119> bytes_{};
};

} // namespace crema::gateway::resp
