// Checks that requests on collections are linearizable, without a search for their order.
//
// The keys of a group share a journal, which is a string in the same partition. A transaction that may change a key
// also appends its own name to the journal, and one that reads also reads the journal's length. The journal thus gives
// the order of all requests, including those without a reply. That order must agree with real time (one_order.hpp), and
// the model (collection_model.hpp) must give the same replies when it runs the requests in that order.
#pragma once

#include "apps/simulation/checkers/one_order.hpp"

namespace crema::simulation {

struct collection_step {
  ordered_step order; ///< Its only key is the journal.
  std::vector<std::vector<std::string>> commands;
  std::vector<std::string> replies{}; ///< By flat_text(). Empty if there was no reply.
};

void check_collections(const std::vector<collection_step>& steps,
                       const std::function<std::string(size_t)>& name_of_node, std::vector<violation>& out);

} // namespace crema::simulation
