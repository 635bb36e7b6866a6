#include "apps/simulation/checkers/page_watch.hpp"

#include "messages/sync.hpp"

namespace crema::simulation {

namespace {

/// A value names its dot, so its receiver notices a dot that the page omits. A deletion names none.
bool shows_deletion(const key_state& x) {
  auto object = protocol::decode_siblings(x.object);
  return object && object->siblings.empty();
}

} // namespace

void check_stores_after_pages(world& w, run_checks& checks) {
  constexpr size_t checks_max = 40; // Each check reads the whole history.
  w.on_page([&w, &checks, count = size_t{0}](size_t node, const page_message& page) mutable {
    auto may_be_read_repair = page.keys.size() == 1;
    if (may_be_read_repair || none_of(page.keys, shows_deletion) || ++count > checks_max)
      return;
    w.after(std::chrono::milliseconds{1}, [&w, &checks, node] {
      if (auto store = w.store(node))
        checks.check([&](const evidence& e, const model& m, findings& out) { check_store(e, m, node, *store, out); });
    });
  });
}

} // namespace crema::simulation
