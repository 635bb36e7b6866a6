// EVAL and its like, in strong buckets. The primary runs the script (commands/scripting/script_runner.hpp).
#include "base/whole_number.hpp"
#include "gateway/acl/rights.hpp"
#include "gateway/resp/commands.hpp"

#include <string>

namespace crema::gateway::resp {

namespace {

void load_script(call& c) {
  const auto& check = c.self.env().opts().fault_of_script;
  if (auto fault = check ? check(std::string{c.args[2]}) : std::string{}; !fault.empty())
    return c.reply.error(fault);
  auto name = sha1_of(c.args[2]);
  auto news = c.self.env().scripts.load(c.args[2], c.self.env().cluster_ms());
  if (!news || !c.self.share_script(std::move(*news), shape::text, name))
    c.reply.bulk(name);
}

void find_scripts(call& c) {
  c.reply.array(c.args.size() - 2);
  for (size_t i = 2; i < c.args.size(); ++i)
    c.reply.integer(c.self.env().scripts.find(to_lower(c.args[i])) ? 1 : 0);
}

void flush_scripts(call& c) {
  if (c.args.size() > 3 || (c.args.size() == 3 && !same_word(c.args[2], "sync") && !same_word(c.args[2], "async")))
    return c.reply.error("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
  if (!c.self.share_script(c.self.env().scripts.flush(c.self.env().cluster_ms()), shape::set_ok, {}))
    c.reply.ok();
}

} // namespace

void run_script(call& c) {
  if (!c.self.bucket().has_primaries())
    return run_refused(c);
  if (same_word(c.args[1], "load"))
    return c.args.size() == 3 ? load_script(c) : wrong_arity(c, "script|load");
  if (same_word(c.args[1], "exists"))
    return c.args.size() > 2 ? find_scripts(c) : wrong_arity(c, "script|exists");
  if (same_word(c.args[1], "flush"))
    return flush_scripts(c);
  if (same_word(c.args[1], "kill")) // They run at their primaries, which stop them.
    return c.reply.error("NOTBUSY No scripts in execution right now.");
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
              : !acl::may_script_any_key(user) ? reach::declared
              : acl::may_go_through_keys(user) ? reach::all
                                               : reach::named;
  args[0] = protocol::strong::name_of({keys, c.spec.name == "eval_ro" || c.spec.name == "evalsha_ro"});
  send_to_primary(c, args, {c.args.begin() + 3, c.args.begin() + 3 + *count});
}

} // namespace crema::gateway::resp
