#include "apps/transfer/options.hpp"

#include "apps/client/redis_url.hpp"
#include "apps/client/socket_address.hpp"
#include "base/text.hpp"

#include <CLI/CLI.hpp>

namespace crema::cli {

CLI::Option* add_transfer_options(CLI::App& command, transfer_options& options, const std::string& about_bucket) {
  add_address_option(command, options.nodes);
  auto* bucket = about_bucket.empty() ? nullptr : command.add_option("--bucket", options.bucket, about_bucket);
  command
      .add_option("--timeout", options.patience_s,
                  "Seconds to go on trying each request, at all nodes, while none can do it")
      ->capture_default_str()
      ->check(CLI::Range(1, 86400));
  command
      .add_option("--rate", options.rate,
                  "At most so many requests a second, about one for each key: clients notice less (default: no limit)")
      ->check(CLI::Range(1, 1'000'000));
  command.add_flag("--quiet", options.quiet, "Do not show progress");
  return bucket;
}

std::string same_options(const transfer_options& options) {
  std::string words;
  if (!options.bucket.empty())
    words += " --bucket " + shell_word(options.bucket);
  if (options.rate > 0)
    words += " --rate " + std::to_string(options.rate);
  // The db and TLS of a URL are kept. Its password is never printed.
  const auto& url = url_of_cluster();
  const auto* scheme = url && url->tls ? "rediss://" : url && url->db ? "redis://" : "";
  auto db = url && url->db ? "/" + std::to_string(*url->db) : "";
  auto text_of = [&](const address& node) {
    return is_socket(node) && !db.empty() ? "unix://" + node.host + "?db=" + db.substr(1)
           : is_socket(node)              ? node.host
                                          : scheme + to_string(node) + db;
  };
  auto list = joined(options.nodes, ",", text_of);
  auto has_socket = any_of(options.nodes, is_socket);
  return list.empty() ? words : words + " --address " + (has_socket ? shell_word(list) : list);
}

std::string shell_word(const std::string& word) {
  constexpr const char* plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-./:,@%+=";
  if (!word.empty() && word.find_first_not_of(plain) == std::string::npos)
    return word;
  std::string quoted = "'";
  for (char c : word)
    quoted += c == '\'' ? std::string{"'\\''"} : std::string{c};
  return quoted + "'";
}

} // namespace crema::cli
