// MONITOR: shows an operator what this node is asked for, as it comes.
#include "gateway/resp/command_facts.hpp"
#include "gateway/resp/commands.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <memory>

namespace crema::gateway::resp {

namespace {

/// As redis-cli would take it back: "a\\"b\\n\\x01"
void append_quoted(std::string& out, std::string_view text) {
  constexpr std::string_view plain = "\n\r\t\a\b", letters = "nrtab";
  out += " \"";
  for (auto x : text) {
    if (auto known = plain.find(x); known != std::string_view::npos)
      out.append("\\").push_back(letters[known]);
    else if (x == '"' || x == '\\')
      out.append("\\").push_back(x);
    else if (x >= ' ' && x <= '~')
      out.push_back(x);
    else
      out += fmt::format("\\x{:02x}", static_cast<unsigned char>(x));
  }
  out += '"';
}

} // namespace

void run_monitor(call& c) {
  c.reply.ok();
  c.self.watch_commands(true);
}

/// Not of operators, as in Redis, and no passwords.
void show_to_monitors(const conversation& from, const command& spec, const std::vector<std::string_view>& args) {
  auto words = split(facts_of(spec).flags);
  if (spec.run == run_auth || spec.run == run_hello || std::find(words.begin(), words.end(), "admin") != words.end())
    return;
  const auto& env = from.env();
  auto now = env.now_ms();
  auto line = fmt::format("{}.{:06} [{} {}]", now / 1000, now % 1000 * 1000, from.info().db, from.info().address);
  for (auto argument : args)
    append_quoted(line, argument);
  env.tell_monitors(std::make_shared<const std::string>(std::move(line)));
}

} // namespace crema::gateway::resp
