// EVAL and its like, in strong buckets. The primary runs the script (actors/modes/strong/script_runner.hpp).
#include "gateway/acl/rights.hpp"
#include "gateway/resp/commands.hpp"
#include "protocol/whole_number.hpp"

#include <fmt/ranges.h>
#include <openssl/sha.h>

#include <string>

namespace crema::gateway::resp {

std::string sha1_of(std::string_view script) {
  unsigned char digest[SHA_DIGEST_LENGTH];
  SHA1(reinterpret_cast<const unsigned char*>(script.data()), script.size(), digest);
  return fmt::format("{:02x}", fmt::join(digest, ""));
}

void run_script(call& c) {
  if (!c.self.bucket().has_primaries())
    return run_refused(c);
  auto& scripts = c.self.env().scripts;
  if (same_word(c.args[1], "load") && c.args.size() == 3) {
    scripts.add(c.args[2]);
    return c.reply.bulk(sha1_of(c.args[2]));
  }
  if (same_word(c.args[1], "exists") && c.args.size() > 2) {
    c.reply.array(c.args.size() - 2);
    for (size_t i = 2; i < c.args.size(); ++i)
      c.reply.integer(scripts.find(to_lower(c.args[i])) ? 1 : 0);
    return;
  }
  if (same_word(c.args[1], "flush") && c.args.size() <= 3) {
    scripts.clear();
    return c.reply.ok();
  }
  unknown_subcommand(c);
}

void run_eval(call& c) {
  if (!c.self.bucket().has_primaries())
    return run_refused(c);
  auto count = protocol::to_integer(c.args[2]);
  if (!count)
    return fail_in_turn(c, "ERR value is not an integer or out of range");
  if (*count < 0)
    return fail_in_turn(c, "ERR Number of keys can't be negative");
  if (static_cast<uint64_t>(*count) > c.args.size() - 3)
    return fail_in_turn(c, "ERR Number of keys can't be greater than number of args");
  auto args = c.args;
  std::shared_ptr<const std::string> script;
  if (c.spec.name == "evalsha" || c.spec.name == "evalsha_ro") {
    script = c.self.env().scripts.find(to_lower(args[1]));
    if (!script)
      return fail_in_turn(c, "NOSCRIPT No matching script. Please use EVAL.");
    args[1] = *script;
  } else {
    c.self.env().scripts.add(args[1]);
  }
  using reach = protocol::strong::script_call::reach;
  const auto& user = *c.self.user();
  auto keys = user.may_do_everything()         ? reach::all
              : acl::has_keys_denied(user)     ? reach::declared
              : acl::may_go_through_keys(user) ? reach::all
                                               : reach::named;
  args[0] = protocol::strong::name_of({keys, c.spec.name == "eval_ro" || c.spec.name == "evalsha_ro"});
  send_to_primary(c, args, {c.args.begin() + 3, c.args.begin() + 3 + *count});
}

} // namespace crema::gateway::resp
