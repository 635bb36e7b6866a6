// The configuration that `crema serve` runs with in place of a file.
#pragma once

#include "apps/serve/serve_directory.hpp"
#include "apps/serve/serve_options.hpp"
#include "config/cluster_config.hpp"

namespace crema::cli::serving {

/// The fields of the bucket that serves as this db.
nlohmann::json db_of_redis(uint16_t db, bool sharded);

/// One node with the dbs 0 to 15, and the settings of --config. @param advertised its host and client port.
result<config::cluster_config> serve_config(const serve_options& options, const serve_directory& directory,
                                            const config::address& advertised);

/// True for a JSON object without nodes and buckets, as `crema serve --config` takes it.
bool is_settings_file(const std::string& file);
/// Checks such a file without looking at this machine. The result has one node that stands for any.
result<config::cluster_config> load_settings_file(const std::string& file);

/// No other node needs to know the HTTP port, so the default gives way to whatever is there.
result<uint16_t> choose_http_port(const serve_options& options);

} // namespace crema::cli::serving
