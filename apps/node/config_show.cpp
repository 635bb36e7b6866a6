// crema config show
#include "apps/client/any_node.hpp"
#include "apps/commands.hpp"
#include "apps/ctl/ctl_client.hpp"
#include "apps/serve/serve_config.hpp"
#include "config/current_file.hpp"
#include "config/json_reader.hpp"

#include <CLI/CLI.hpp>

#include <fstream>
#include <iostream>
#include <iterator>
#include <memory>

namespace crema::cli {

namespace {

struct show_options {
  std::vector<address> from;
  std::vector<std::string> files;
};

int show(const show_options& options) {
  config::own_fields known;
  for (const auto& file : options.files) {
    if (!serving::is_settings_file(file) && !load_or_complain(file))
      return exit_usage;
    std::ifstream in{file, std::ios::binary};
    std::string text{std::istreambuf_iterator<char>{in}, {}};
    std::vector<config::problem> problems;
    if (auto tree = config::read_json_file(text, problems))
      config::learn_own_fields(known, *tree);
    complain(file, problems);
  }
  std::string why;
  auto told = ask_at(options.from, {"KV.TOPOLOGY", "SHOW"}, why);
  if (!told)
    return failed(why);
  auto text = config::current_file(told->tree, known);
  auto checked = config::parse_config(text, "the file that would describe the cluster");
  complain("the file that would describe the cluster", checked.problems);
  std::cout << (checked.config ? text : "");
  return checked.config ? exit_ok : exit_failure;
}

} // namespace

void add_config_show(CLI::App& family, action& chosen) {
  auto options = std::make_shared<show_options>();
  auto* command = family.add_subcommand("show", "Print the current configuration of a running cluster");
  add_address_option(*command, options->from, "--from");
  command
      ->add_option("--config", options->files,
                   "An older file of the cluster or a node, or the settings of crema serve; may be given several times")
      ->allow_extra_args(false);
  command->footer("Lists the members, their current addresses and the buckets. Local settings such as data_dir, "
                  "http_port and\ntimeouts come from --config; otherwise they keep their defaults, and a comment says "
                  "so.\nExample:\n  crema config show --from 10.0.0.1:6401 --config old.json > cluster.json");
  command->callback([options, &chosen] { chosen = [options] { return show(*options); }; });
}

} // namespace crema::cli
