// Where on this machine a server with a certain host listens.
#pragma once

#include <string>
#include <vector>

#include <netdb.h>

namespace crema::config {

/// Binds it for a moment, as the servers do. @returns 0, or the errno of the failure.
int try_bind(const addrinfo& address);

/// The addresses, as numbers, at which a server is to listen: a name has all that this machine can bind of those that
/// it resolves to. "localhost" is 127.0.0.1 and ::1, whatever the hosts file says of it, since clients try either. What
/// is a number already stays as it is; so does a name without such an address: to listen there fails, and says why.
/// `host` can also be several numbers with spaces between them.
std::vector<std::string> listening_addresses(const std::string& host);

/// Whether a server with this host can be reached from this machine only.
bool is_local_only(const std::string& host);

/// If a name of this machine leads others to themselves: Debian's installer gives a machine's own name 127.0.1.1 in the
/// hosts file. @returns what is wrong, in words, or nothing.
std::string misleading_name(const std::string& host);

} // namespace crema::config
