#include "apps/dump/cursor_file.hpp"

#include "config/json_text.hpp"
#include "config/loose_json.hpp"
#include "gateway/http/body_text.hpp"

#include <nlohmann/json.hpp>

#include <cerrno>

#include <fcntl.h>
#include <sys/file.h>

namespace crema::cli {

result<storage::descriptor> lock_cursor_file(const std::string& path) {
  storage::descriptor lock{::open((path + ".lock").c_str(), O_RDONLY | O_CREAT | O_CLOEXEC, 0666)};
  if (lock.valid() && ::flock(lock.get(), LOCK_EX | LOCK_NB) == 0)
    return lock;
  return fail(errno == EWOULDBLOCK ? path + " is used by another `crema dump --follow`: stop that one first"
                                   : storage::system_error(path, "lock").error);
}

result<std::optional<followed_place>> read_cursor_file(const std::string& path) {
  auto file = storage::read_file(path);
  if (!file.what.ok())
    return fail(file.what.error);
  if (!file.bytes)
    return std::nullopt;
  auto tree = parse_json(*file.bytes);
  if (!tree.is_object() || !config::field_in(tree, "cursors").is_object())
    return fail(path + " is no cursor file of crema dump --follow");
  followed_place x{{},
                   gateway::http::get_bytes(tree, "match").value_or("*"),
                   gateway::http::get_bytes(tree, "output").value_or(""),
                   config::text_in(tree, "format"),
                   config::number_in(tree, "output_bytes")};
  for (const auto& [bucket, cursor] : tree["cursors"].items())
    x.cursors[bucket] = cursor.is_string() ? cursor.get<std::string>() : "";
  return x;
}

result<void> write_cursor_file(const std::string& path, const followed_place& x) {
  nlohmann::ordered_json tree{{"cursors", x.cursors}, {"format", x.format}, {"output_bytes", x.output_bytes}};
  gateway::http::put_bytes(tree, "match", x.match);
  gateway::http::put_bytes(tree, "output", x.output);
  auto written = storage::write_file_atomically(path, exact_json_text(tree) + "\n");
  return written.ok() ? result<void>{} : fail(written.error);
}

} // namespace crema::cli
