// Settings and users are options of one node, but belong to the whole cluster.
#pragma once

#include "apps/serve/serve_directory.hpp"
#include "protocol/ring/ring.hpp"
#include "protocol/topology/topology_change.hpp"

#include <map>
#include <string>
#include <vector>

namespace crema::cli::serving {

/// A node's first start stores the options that the cluster lacks. A later start stores those that have changed since
/// the last one. So a restart or a new node does not undo CONFIG SET or ACL SETUSER. The users count as one option.
class cluster_options {
public:
  using texts = std::map<std::string, std::string>;

  /// @param settings, users as the ring stores them. @param user_rules the text that the users were made of.
  cluster_options(texts settings, texts users, const std::string& user_rules, const serve_record& before);

  /// The changes that the ring still needs.
  std::vector<protocol::user_change> changes_for(const protocol::ring& ring) const;
  /// Leaves maxmemory and its policy to a later start. @returns whether they were given.
  bool postpone_budget();
  /// The given settings that have another value in the ring.
  texts differences_from(const protocol::ring& ring) const;
  /// Notes what the next start compares its options with.
  void note_in(serve_record& record) const;

private:
  texts settings_, users_;
  serve_record before_;
  std::string users_hash_;
};

} // namespace crema::cli::serving
