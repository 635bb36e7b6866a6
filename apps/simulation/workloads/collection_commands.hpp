// Draws the commands of the collection clients. The model (collection_model.hpp) knows exactly these forms.
#pragma once

#include "apps/simulation/checkers/collection_model.hpp"
#include "apps/simulation/world/random.hpp"

namespace crema::simulation {

class collection_commands {
public:
  using command = std::vector<std::string>;

  /// Draws the type, and the size of the elements. Large elements fill several pages of the usual size too.
  explicit collection_commands(random_stream random);

  /// A change that fits the type. Additions outweigh removals, so that trees grow several levels deep.
  std::vector<command> change(const std::string& key);
  /// A command that removes or replaces a whole value, now or later.
  command replacement(const std::string& key, const std::string& other_key);
  command read_part(const std::string& key);
  command read_all(const std::string& key) const;

private:
  std::vector<command> addition(const std::string& key);
  command removal(const std::string& key);
  command with_elements(command start);
  std::string element();
  std::string text();
  std::string number(int64_t least, int64_t most);

  random_stream random_;
  modeled_type type_;
  size_t padding_;
  uint64_t stream_id_ = 1'000'000;
};

} // namespace crema::simulation
