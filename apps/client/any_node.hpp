// Which nodes a command asks: one after the other, until one answers.
#pragma once

#include "apps/client/parser_fwd.hpp"
#include "apps/client/resp_client.hpp"

#include <chrono>
#include <memory>
#include <string>
#include <vector>

namespace crema::cli {

/// Adds --address, or the same by another name, and the options of TLS. What is not an address is refused with the
/// command line.
void add_address_option(CLI::App& command, std::vector<address>& nodes, const std::string& name = "--address");

/// Returns the given addresses. The default is the first of these that exists: the cluster that has 127.0.0.1:6401, a
/// local `crema serve`, and the cluster that runs from ./crema-run.
std::vector<address> nodes_to_ask(const std::vector<address>& given);

/// An error that says that nothing was done, for a cause that another node may not have.
bool may_do_elsewhere(const std::string& error);

class node_search {
public:
  /// @param given empty: nodes_to_ask().
  /// @param timeout for all of them, until one answers.
  node_search(const std::vector<address>& given, std::chrono::milliseconds timeout);

  /// The next node that answers `first`, a command that changes nothing. From then on its calls have the whole timeout.
  /// @returns null if there is none left.
  std::unique_ptr<resp_client> next(const std::vector<std::string>& first);
  /// Why a node that was found is of no use.
  void give_up(const std::string& refusal);
  /// Asks these as well, unless they were asked before.
  void also(const std::vector<address>& nodes);
  /// All reasons, each once.
  const std::string& why() const { return why_; }

private:
  using clock = std::chrono::steady_clock;

  std::vector<address> nodes_;
  size_t asked_ = 0; ///< So many of them.
  bool by_default_;
  bool found_ = false; ///< One of them at least.
  std::chrono::milliseconds timeout_;
  clock::time_point end_;
  std::string why_;
};

} // namespace crema::cli
