// crema ctl acl
#include "apps/client/any_node.hpp"
#include "apps/client/user_names.hpp"
#include "apps/commands.hpp"
#include "apps/ctl/topology_command.hpp"
#include "apps/transfer/cluster_reach.hpp"
#include "config/json_text.hpp"
#include "storage/files.hpp"

#include <CLI/CLI.hpp>

#include <iostream>
#include <iterator>

namespace crema::cli {

namespace {

int load_acl_file(const ctl_options& options) {
  constexpr std::chrono::minutes hashing_takes{10}; // A file can have thousands of passwords.
  auto file = options.file != "-"
                  ? storage::read_file(options.file)
                  : storage::file_content{std::string{std::istreambuf_iterator<char>{std::cin}, {}}, {}};
  if (!file.bytes)
    return misused(file.what.ok() ? options.file + " does not exist" : file.what.error);
  node_search search{options.where, call_timeout * 2};
  auto client = search.next({"KV.READY"});
  if (!client)
    return failed(search.why());
  client->set_timeout(hashing_takes);
  std::vector<std::string> words{"KV.ACL", std::move(*file.bytes)};
  if (options.drop)
    words.emplace_back("DROP");
  auto before = user_names(*client);
  auto reply = client->call(words);
  if (!reply || reply->is_error())
    return failed(options.file + ": " + (reply ? without_code(reply->text) : client->error()));
  if (auto after = user_names(*client); before && after) // Otherwise only the logs of the nodes have the warnings.
    for (const auto& warning : similar_name_warnings("user", *before, *after))
      std::cerr << "warning: " << warning << "\n";
  // The user may lack the right to the status, or have lost it just now.
  auto status = client->call({"KV.STATUS"});
  auto is_known = status && !status->is_error();
  auto absent = is_known ? members_down(parse_json(status->text)) : std::vector<std::string>{};
  if (options.json)
    std::cout << dump(absent.empty() ? nlohmann::json{{"loaded", true}}
                                     : nlohmann::json{{"loaded", true}, {"not_known_to", absent}});
  else
    std::cout << fmt::format("All nodes{} have the users of {}.\n", is_known && absent.empty() ? "" : " that are up",
                             options.file);
  if (!absent.empty())
    std::cerr << "warning: the old users still hold at these members until they are back: " << harmless(joined(absent))
              << "\n";
  return exit_ok;
}

} // namespace

void add_acl_command(const add_ctl_command& add, const std::shared_ptr<ctl_options>& options) {
  auto* command = add("acl", "Load the users of a Redis ACL file as one step, on all nodes", load_acl_file);
  command->add_option("FILE", options->file, "The ACL file, or the output of ACL LIST; - reads standard input")
      ->required();
  command->add_flag("--drop", options->drop, "Also delete the users that the file does not name, except default");
  command->footer("Nothing is changed if a line is wrong, or if nobody could administer the cluster afterwards.\n"
                  "Example:\n  crema ctl acl users.acl");
}

} // namespace crema::cli
