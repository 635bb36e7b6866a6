// The commands of a log that no single transaction can carry out. Each runs after all earlier writes and before all
// later ones, and may be repeated after an interruption.
#pragma once

#include "apps/import/batch_writer.hpp"

namespace crema::cli::importer {

/// Replaces a key with a key of another bucket, of any size, with its expiry.
result<void> copy_between(batch_writer& writer, const bucket_facts& from, const std::string& key,
                          const bucket_facts& to, const std::string& new_key);

result<void> load_library(batch_writer& writer, const std::string& code);
/// Deletes a library only if this import has loaded it.
result<void> delete_library(batch_writer& writer, const std::string& name);

} // namespace crema::cli::importer
