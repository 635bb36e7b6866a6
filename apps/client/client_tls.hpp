// How the commands of this process reach nodes that want TLS: decided once, for all their connections.
#pragma once

#include "apps/client/parser_fwd.hpp"
#include "config/cluster_config.hpp"
#include "config/tls/certificate.hpp"
#include "config/tls/credentials.hpp"

#include <string>

namespace crema::cli {

/// Adds --cacert, --cert and --key, which are called so by redis-cli and curl as well.
void add_tls_options(CLI::App& command);

/// Takes the files of a cluster on this machine whose clients must use TLS, unless the command line names others.
void use_tls_of(const config::cluster_config& config);

/// Ignores CREMA_CACERT and the like, for a process that connects only to itself.
void forget_tls_options();

bool uses_tls();
/// @param host must be named in the certificate that is shown there.
/// @returns null, and says why, if the files cannot be used.
tls::ssl_ptr connection_by_tls(const std::string& host, std::string& why);

/// Adds the cure to an error of tls::socket, if it is about a certificate.
/// @param is_source the server is the source of an import, whose options begin with --source-.
std::string with_tls_cure(const std::string& error, bool is_source);

/// TLS for a server that is not a node, which has its own files. An empty authority stands for the system's.
tls::context_ptr context_for_other(const tls::files& files, std::string& why);
tls::ssl_ptr connection_in(SSL_CTX& context, const std::string& host);

} // namespace crema::cli
