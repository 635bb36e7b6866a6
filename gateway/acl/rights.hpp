// May somebody do this?
#pragma once

#include "commands/script_call.hpp"
#include "gateway/acl/user.hpp"
#include "gateway/wire/command_table.hpp"
#include "protocol/ring/bucket.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace crema::gateway::acl {

/// Why not, in the order in which it is looked at.
enum class denial : uint8_t { none, command, bucket, key, channel };

struct verdict {
  denial why = denial::none;
  std::string what; ///< The command, bucket, key or channel.
};

/// The two ways in which a rule can name a bucket.
struct bucket_ref {
  bucket_ref() = default; ///< For commands that use no bucket.
  bucket_ref(const protocol::bucket& x) : name(x.name), db(x.db) {}

  std::string_view name;
  std::optional<uint16_t> db;
};

/// @param args of the command, of which there are as many as it needs. @param bucket where it is to be carried out.
verdict judge(const user& who, const resp::command& spec, const std::vector<std::string_view>& args, bucket_ref bucket);
/// For HTTP, which has no SELECT: also false if `+select|DB` rules would keep the user from the bucket.
bool may_use_bucket(const user& who, bucket_ref bucket);
/// @param by the command that finds the key. As for a key among its arguments, one selector has to allow both.
bool may_read_key(const user& who, bucket_ref bucket, std::string_view key, const resp::command* by = nullptr);
/// Whether may_read_key() holds for every key that begins so.
bool may_read_all_keys(const user& who, bucket_ref bucket, std::string_view prefix, const resp::command& by);
/// The keys that one run of a script may use, and the commands that it must not call. The primary checks them call by
/// call. @pre judge() admits the script. @param older_members a primary may run a released version.
commands::script_call rights_of_script(const user& who, const resp::command& spec,
                                       const std::vector<std::string_view>& args, bucket_ref bucket,
                                       bool older_members);
/// A user who may not use all keys sees only the traces of its own requests.
bool may_see_trace(const user& who, std::string_view traced_user);

/// As Redis says it: "NOPERM this user has no permissions to run the 'get' command".
std::string in_words(const verdict& x);

} // namespace crema::gateway::acl
