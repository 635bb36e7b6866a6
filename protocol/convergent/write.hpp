// A write to a convergent object has two steps. The coordinator reads the key and plans an intent, which is a delta
// without a dot. One owner then assigns the dot, and adds the increments to its own runs.
//
// `read` is always the join of expanded objects or excerpts, and is_sufficient() at `now_ms`, the cluster's time.
#pragma once

#include "base/result.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace crema::protocol::convergent {

struct write_plan {
  std::string intent{}; ///< Empty: there is nothing to write.
  std::string reply{};  ///< Of a program, encoded as in strong buckets. It may be an error, such as TOOBIG.
  bool existed = false; ///< The key was visible in the read.
};

// These return nothing if `read` is malformed.
std::optional<write_plan> plan_put(std::string_view read, uint64_t now_ms, std::string_view value,
                                   expiry_ms expires_at);
std::optional<write_plan> plan_remove(std::string_view read, uint64_t now_ms);
/// Removes expired content, and the expiry of an empty key. The intent is empty if there is neither.
std::optional<write_plan> plan_purge(std::string_view read, uint64_t now_ms);

/// One command or one transaction on one key.
class program {
public:
  /// @param request as encoded for a strong bucket. @returns nothing if it is malformed.
  static std::optional<program> decode(std::string_view request);
  /// The encoded selection for the read.
  const std::string& wanted() const { return wanted_; }
  /// Limits its own work. @param seed for commands that choose at random. @returns nothing if `read` is malformed.
  std::optional<write_plan> run(const std::string& key, std::string_view read, uint64_t now_ms, uint64_t seed) const;

private:
  std::vector<std::vector<std::string>> commands_;
  bool is_transaction_ = false;
  std::string wanted_;
};

/// True if delta_of() needs the stored object. Such an intent must not be given to a second owner.
bool has_increments(std::string_view intent);
/// True if an intent or a delta has a value, a member or an increment.
bool adds_content(std::string_view intent_or_delta);

/// What the owner adds to an intent.
struct assignment {
  dot id;
  timestamp time = 0;
  uint64_t first_counter = 0; ///< The owner does not continue runs that began before this counter.
  std::string_view past{};    ///< The encoded dependencies to store.
};
/// @param stored the owner's object, with all of its own earlier writes. @returns nothing if an input is malformed.
std::optional<std::string> delta_of(std::string_view intent, std::string_view stored, const assignment& given);

} // namespace crema::protocol::convergent
