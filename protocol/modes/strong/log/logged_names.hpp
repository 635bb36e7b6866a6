// Reads the names of the changed keys and pages from a log, for the change feed and for backups.
#pragma once

#include "protocol/changes/feed_page.hpp"
#include "protocol/modes/strong/log/log_copy.hpp"

namespace crema::protocol::strong {

/// Stored. No record has this name. The entry that removes it says that a repair has changed records without a write.
constexpr std::string_view repair_mark_name = "\xff\xfe\xc0page\xf5repair";

/// The place after this entry, with its seal. @pre The log has it, or begins right after it.
log_place place_after(const log_copy& copy, position at);
/// The reason why the log does not continue this place.
feed_loss loss_at(const log_copy& copy, const log_place& place);

struct logged_names {
  struct mention {
    std::string name;
    position entry;  ///< The last of these entries that has the name.
    log_place place; ///< Just before that.
  };
  std::vector<mention> names; ///< In the order of the log.
  log_place end;
  bool has_flush = false;  ///< The next entry after `end` belongs to a flush.
  bool has_repair = false; ///< The next entry after `end` is a repair mark (repair_mark_name).
};

/// Reads up to `names_max` distinct names, and no entry after `upto`. @pre loss_at() is none.
logged_names read_logged_names(const log_copy& copy, const log_place& from, position upto, size_t names_max,
                               bool with_pages);

} // namespace crema::protocol::strong
