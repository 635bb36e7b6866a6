#include "storage/stored_rows.hpp"

#include "protocol/convergent/large/stored_key.hpp"
#include "storage/keys.hpp"

namespace crema::storage {

void scan_rows(const store& from, vnode_id place, std::string_view after,
               const protocol::convergent::row_store::visitor& visit) {
  if (auto scanned = from.scan_with_gaps(place_of_pages(place), after, {}, visit).value(); !scanned.ok())
    throw rows_failed{std::move(scanned.error)};
}

store::read_result whole_object(const store& from, vnode_id place, std::string_view record) {
  try {
    auto scan = [&](std::string_view after, const auto& visit) { scan_rows(from, place, after, visit); };
    return {protocol::convergent::whole_of(record, scan), {}};
  } catch (const protocol::convergent::damaged_rows&) {
    return {"damaged", {}};
  } catch (rows_failed& x) {
    return {std::nullopt, {std::move(x.error)}};
  }
}

} // namespace crema::storage
