// --cluster-enabled is an option of one node, but the setting belongs to the whole cluster.
#pragma once

#include "protocol/ring/ring.hpp"
#include "protocol/topology/topology_change.hpp"

#include <optional>
#include <string>

namespace crema::cli::serving {

/// The option is stored if the cluster lacks the setting, or if the option has changed since the node's last start. So
/// a restart or a new node does not undo CONFIG SET cluster-enabled.
class cluster_enabled_option {
public:
  /// @param before serve_record::cluster_enabled. @param is_new this is the node's first start.
  cluster_enabled_option(std::optional<bool> given, const std::string& before, bool is_new)
      : is_given_(given.has_value()), value_(given ? (*given ? "yes" : "no") : before),
        has_changed_(!is_new && value_ != before) {}

  /// The change that the ring still needs.
  std::optional<protocol::user_change> change_for(const protocol::ring& ring) const {
    auto stored = stored_in(ring);
    if (!differs_from(ring) || (!stored.empty() && !has_changed_))
      return std::nullopt;
    return protocol::user_change{protocol::setting::cluster_enabled, stored, value_, true};
  }
  bool differs_from(const protocol::ring& ring) const { return is_given_ && stored_in(ring) != value_; }
  /// The next value of serve_record::cluster_enabled.
  const std::string& value() const { return value_; }

private:
  static std::string stored_in(const protocol::ring& ring) {
    auto found = ring.settings.find(protocol::setting::cluster_enabled);
    return found != ring.settings.end() ? found->second : "";
  }

  bool is_given_;
  std::string value_;
  bool has_changed_;
};

} // namespace crema::cli::serving
