#include "apps/serve/serve_directory.hpp"

#include "base/text.hpp"
#include "config/json_reader.hpp"
#include "config/json_text.hpp"
#include "config/loose_json.hpp"
#include "config/peer_secret.hpp"
#include "storage/identity_file.hpp"

#include <fmt/format.h>

#include <cstdlib>
#include <filesystem>

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

namespace crema::cli::serving {

namespace {

nlohmann::json encode_origin(const data_origin& x) {
  auto files = nlohmann::json::object();
  for (const auto& [path, file] : x.files)
    files[path] = {{"bytes", file.bytes}, {"modified_ns", file.modified_ns}, {"content", file.content}};
  return {{"port", x.port}, {"names", x.names}, {"loaded", x.loaded}, {"files", std::move(files)}};
}

data_origin decode_origin(const nlohmann::json& tree) {
  data_origin x{static_cast<uint16_t>(config::number_in(tree, "port")),
                config::text_in(tree, "names"),
                config::text_in(tree, "loaded"),
                {}};
  for (const auto& file : config::field_in(tree, "files").items())
    x.files[file.key()] = {config::number_in(file.value(), "bytes"), config::number_in(file.value(), "modified_ns"),
                           config::text_in(file.value(), "content")};
  return x;
}

std::string encode_record(const serve_record& x) {
  auto members = nlohmann::json::array();
  for (const auto& where : x.members)
    members.push_back(config::to_string(where));
  nlohmann::json tree{{"name", x.name}, {"host", x.host}, {"joins", x.joins}, {"contact", x.contact}};
  tree["members"] = std::move(members);
  if (x.join)
    tree["join"] = config::to_string(*x.join);
  if (x.password)
    tree["requirepass"] = *x.password;
  tree["settings"] = x.settings;
  tree["later_values"] = x.later_values;
  tree["users"] = x.users;
  tree["users_hash"] = x.users_hash;
  tree["has_begun_load"] = x.has_begun_load;
  tree["sharded"] = x.sharded;
  if (x.origin)
    tree["origin"] = encode_origin(*x.origin);
  return json_text(tree, 2) + "\n";
}

std::optional<serve_record> decode_record(const std::string& text) {
  std::vector<config::problem> problems;
  auto tree = config::read_json(text, problems);
  if (!tree || !tree->is_object() || !config::field_in(*tree, "joins").is_boolean())
    return std::nullopt;
  serve_record x;
  x.name = config::text_in(*tree, "name");
  x.host = config::text_in(*tree, "host");
  x.joins = config::field_in(*tree, "joins").get<bool>();
  x.contact = config::text_in(*tree, "contact");
  const auto& settings = config::field_in(*tree, "settings");
  for (const auto& setting : settings.items())
    x.settings[setting.key()] = config::text_in(settings, setting.key().c_str());
  const auto& later_values = config::field_in(*tree, "later_values");
  for (const auto& line : later_values.items())
    x.later_values[line.key()] = config::texts_in(later_values, line.key().c_str());
  x.users = config::texts_in(*tree, "users");
  x.users_hash = config::text_in(*tree, "users_hash");
  x.has_begun_load = config::field_in(*tree, "has_begun_load") == true;
  x.sharded = config::field_in(*tree, "sharded") == true;
  if (tree->contains("origin"))
    x.origin = decode_origin(config::field_in(*tree, "origin"));
  if (tree->contains("requirepass"))
    x.password = config::text_in(*tree, "requirepass");
  if (tree->contains("join") && !config::read_address(config::text_in(*tree, "join"), x.join.emplace()).empty())
    return std::nullopt;
  for (const auto& where : config::texts_in(*tree, "members"))
    if (!config::read_addresses(where, x.members).empty())
      return std::nullopt;
  return x;
}

result<void> write_private_file(const std::string& file, const std::string& text) {
  auto before = ::umask(S_IRWXG | S_IRWXO);
  auto written = storage::write_file_atomically(file, text);
  ::umask(before);
  if (!written.ok())
    return fail(written.error);
  return {};
}

} // namespace

std::string default_directory() {
  const char* given = std::getenv("CREMA_DIR");
  return given != nullptr && *given != 0 ? given : "crema-serve";
}

std::string data_dir_in(const std::string& dir) { return dir + "/node"; }

std::string resolved_path(const std::string& path) {
  std::error_code error;
  auto resolved = std::filesystem::weakly_canonical(std::filesystem::absolute(path, error), error);
  return error ? path : resolved.string();
}

std::optional<serve_record> serve_directory::record_in(const std::string& path) {
  return decode_record(storage::read_file(path + "/serve.json").bytes.value_or(""));
}

result<serve_directory> serve_directory::open(const std::string& path, bool read_only) {
  serve_directory x;
  x.is_read_only_ = read_only;
  std::error_code error;
  if (read_only && !std::filesystem::exists(path, error)) {
    x.path_ = std::filesystem::absolute(path, error).string();
    return x;
  }
  std::filesystem::create_directories(path, error);
  if (!error)
    x.path_ = std::filesystem::canonical(path, error).string();
  if (error)
    return fail(path + ": cannot create the directory: " + error.message() + ". Choose another --dir");
  if (std::filesystem::exists(storage::identity_path(x.path_), error))
    return fail(path + " is the data directory of a node that `crema node` runs. Start it that way, or choose another "
                       "--dir");
  if (struct stat facts{}; !read_only && ::stat(path.c_str(), &facts) == 0 && facts.st_uid != ::geteuid() &&
                           ::faccessat(AT_FDCWD, path.c_str(), W_OK, AT_EACCESS) != 0)
    return fail(fmt::format("{} belongs to another user, and cannot be written. Run crema as that user (in a Compose "
                            "file: `user: \"{}:{}\"`), or choose another --dir",
                            path, facts.st_uid, facts.st_gid));
  x.lock_ = storage::descriptor{::open(x.path_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
  if (!x.lock_.valid() || ::flock(x.lock_.get(), LOCK_EX | LOCK_NB) != 0)
    return fail(errno == EWOULDBLOCK
                    ? path + " is used by a running `crema serve`. Stop that node, or choose another --dir"
                    : storage::system_error(path, "lock").error);
  auto file = storage::read_file(x.record_file());
  if (!file.what.ok())
    return fail(file.what.error);
  auto record = file.bytes ? decode_record(*file.bytes) : serve_record{};
  if (!record)
    return fail(x.record_file() + " is damaged. Delete it, and start the node with --join unless it is the only one");
  x.record = std::move(*record);
  x.saved_ = file.bytes.value_or("");
  return x;
}

result<serve_directory> serve_directory::open_existing(const std::string& path) {
  auto identity = storage::read_identity(data_dir_in(path));
  if (!identity.what.ok())
    return fail(identity.what.error);
  if (!identity.record)
    return fail(path + " holds no data of `crema serve`. Pass the node's --dir, or for `crema node` its --config");
  return open(path);
}

result<std::string> serve_directory::kept_secret() const {
  auto file = storage::read_file(secret_file());
  if (!file.what.ok())
    return fail(file.what.error);
  if (!file.bytes)
    return "";
  auto secrets = config::peer_secret::parse(*file.bytes);
  if (!secrets)
    return fail(secret_file() + " " + secrets.error().text + ". Correct the file, or delete it and pass --secret");
  return std::move(*file.bytes);
}

result<std::string> serve_directory::keep_secret(const std::string& given) const {
  CREMA_TRY(auto kept, kept_secret());
  auto secret = !given.empty() ? given : !kept.empty() ? kept : config::peer_secret::generate();
  if (secret.back() != '\n')
    secret += '\n';
  if (secret != kept && !is_read_only_)
    CREMA_CHECK(write_private_file(secret_file(), secret));
  return secret;
}

result<void> serve_directory::save() {
  auto text = encode_record(record);
  if (text != saved_ && !is_read_only_)
    CREMA_CHECK(write_private_file(record_file(), text));
  saved_ = std::move(text);
  return {};
}

} // namespace crema::cli::serving
