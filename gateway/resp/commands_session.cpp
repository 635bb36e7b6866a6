// KV.SESSION: what a client has seen in causal buckets, carried from one connection to another.
#include "gateway/resp/commands.hpp"

#include <utility>

namespace crema::gateway::resp {

namespace {

void resume(call& c) {
  auto resumed = resume_session(c.self.env(), c.args[2]);
  if (resumed.lost)
    return c.reply.error("CAUSALLOST " + resumed.why + ": begin a new one (KV.SESSION RESET)");
  if (!resumed.session)
    return c.reply.error("ERR invalid session token: " + resumed.why);
  c.self.session().seen() = std::move(*resumed.session);
  c.reply.ok();
}

} // namespace

void run_kv_session(call& c) {
  auto resumes = same_word(c.args[1], "resume");
  auto tells = same_word(c.args[1], "token");
  if (!resumes && !tells && !same_word(c.args[1], "reset"))
    return c.reply.error("ERR unknown subcommand '" + std::string(c.args[1].substr(0, 128)) +
                         "' (allowed: TOKEN, RESUME or RESET)");
  if (c.args.size() != (resumes ? 3 : 2))
    return wrong_arity(c, "kv.session|" + to_lower(c.args[1]));
  c.self.set_token_due(!tells);
  if (resumes)
    return resume(c);
  if (tells)
    return c.reply.bulk(token_of(c.self.session(), c.self.env()));
  c.self.session().seen() = {};
  c.reply.ok();
}

} // namespace crema::gateway::resp
