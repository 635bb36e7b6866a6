#include "gateway/admin/monitor_commands.hpp"
#include "gateway/dispatch/requester.hpp"

#include <fmt/format.h>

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

void run_monitor(call& c) {
  c.reply.ok();
  c.client.monitor(true);
}

} // namespace

void show_to_monitors(const call& c) {
  if (c.spec.has(flag::admin | flag::has_secrets) || c.client.info.on_sentinel_port)
    return;
  const auto& env = c.env;
  auto now = env.now_ms();
  auto line = fmt::format("{}.{:06} [{} {}]", now / 1000, now % 1000 * 1000, c.client.info.db,
                          c.client.info.on_unix_socket ? "unix:" + env.opts().unix_socket : c.client.info.address);
  for (auto argument : c.args)
    append_quoted(line, argument);
  env.hooks.tell_monitors(std::make_shared<const std::string>(std::move(line)));
}

void add_monitor_commands(command_table& table) {
  using namespace commands::row_terms;
  // clang-format off
  table.add("server", "", {
    {"monitor", 1, admin | noscript | any_time | for_operators, {}, run_monitor, "1.0.0",
     "Stream every command that this node receives"},
  });
  // clang-format on
}

} // namespace crema::gateway::resp
