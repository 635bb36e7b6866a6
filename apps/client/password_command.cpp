// crema ctl password
#include "apps/client/any_node.hpp"
#include "apps/client/user_names.hpp"
#include "apps/commands.hpp"
#include "apps/ctl/ctl_client.hpp"
#include "apps/ctl/topology_command.hpp"
#include "base/result.hpp"
#include "base/saved_text.hpp"
#include "config/json_reader.hpp"

#include <CLI/CLI.hpp>

#include <iostream>

#include <termios.h>
#include <unistd.h>

namespace crema::cli {

namespace {

/// Nobody is to read it from the screen.
class hidden_input {
public:
  hidden_input() {
    ::tcgetattr(STDIN_FILENO, &before_);
    auto hidden = before_;
    hidden.c_lflag &= ~static_cast<tcflag_t>(ECHO);
    ::tcsetattr(STDIN_FILENO, TCSAFLUSH, &hidden);
  }
  ~hidden_input() { ::tcsetattr(STDIN_FILENO, TCSAFLUSH, &before_); }
  hidden_input(const hidden_input&) = delete;
  hidden_input& operator=(const hidden_input&) = delete;

private:
  termios before_{};
};

std::string read_line(const char* question) {
  std::string line;
  std::cerr << question << std::flush;
  std::getline(std::cin, line);
  std::cerr << "\n";
  return line;
}

result<std::string> ask_for_password() {
  if (::isatty(STDIN_FILENO) != 0) {
    hidden_input hidden;
    auto password = read_line("New password: ");
    if (read_line("Repeat the password: ") != password)
      return fail("the passwords do not match");
    if (password.empty())
      return fail("the password is empty");
    return password;
  }
  constexpr size_t input_bytes_max = size_t{64} << 10;
  std::string input(input_bytes_max + 1, '\0');
  input.resize(static_cast<size_t>(std::cin.read(input.data(), static_cast<std::streamsize>(input.size())).gcount()));
  auto password = input.size() > input_bytes_max ? fail("is larger than 64 KiB") : read_password(input);
  if (!password)
    return fail("the input " + password.error().text);
  if (!password->doubt.empty())
    std::cerr << "warning: the input " << password->doubt << "\n";
  return std::move(password->text);
}

/// ACL SETUSER would create a user who does not exist, and leave the old password to the one who was meant.
result<void> check_user(resp_client& client, const std::string& user) {
  auto names = user != "default" ? user_names(client) : name_set{user};
  if (!names)
    std::cerr << "warning: cannot check that the user exists: " << names.error().text << "\n";
  if (!names || names->contains(user))
    return {};
  auto meant = std::find_if(names->begin(), names->end(), [&user](const auto& x) { return are_nearly_equal(x, user); });
  return fail("there is no user " + config::quoted(user) + ", so nothing was changed" +
              (meant != names->end() ? ": did you mean " + config::quoted(*meant) + "?" : ". ACL SETUSER creates one"));
}

int set_password(const ctl_options& options) {
  auto password = ask_for_password();
  if (!password)
    return failed(password.error().text + "; nothing was changed");
  node_search search{options.where, call_timeout * 2};
  auto client = search.next({"KV.READY"});
  if (!client)
    return failed(search.why());
  if (auto known = check_user(*client, options.user); !known)
    return failed(known.error().text);
  std::vector<std::string> words{"ACL", "SETUSER", options.user, "resetpass", ">" + *password};
  auto reply =
      options.user == "default" ? client->call({"CONFIG", "SET", "requirepass", *password}) : client->call(words);
  auto is_disabled = [&reply] { return reply && reply->text.starts_with("ERR unknown command"); };
  if (is_disabled() && options.user == "default")
    reply = client->call(words);
  if (is_disabled()) // The reply repeats the password.
    return failed("rename-command has disabled ACL at this node: change the password in its configuration");
  if (!reply || reply->is_error())
    return failed(reply ? without_code(reply->text) : client->error());
  auto rules = client->call({"ACL", "GETUSER", options.user});
  auto is_off = rules && rules->elements.size() > 1 &&
                any_of(rules->elements[1].elements, [](const resp_reply& flag) { return flag.text == "off"; });
  if (is_off)
    std::cerr << "warning: " << options.user << " is disabled, and cannot log in before `ACL SETUSER " << options.user
              << " on`\n";
  if (options.json)
    std::cout << "{\"user\":\"" << options.user << "\"}\n";
  else if (is_off)
    std::cout << "All nodes that are up have the new password of " << options.user << ".\n";
  else
    std::cout << "All nodes that are up accept the new password of " << options.user
              << ". To log in, set CREMA_PASSWORD, and CREMA_USER for a user other than default.\n";
  return exit_ok;
}

} // namespace

void add_password_command(const add_ctl_command& add, const std::shared_ptr<ctl_options>& options) {
  auto* command = add("password", "Set the password of a user, on all nodes", set_password);
  command->add_option("USER", options->user, "Name of the user")->capture_default_str();
  command->footer("Prompts for the password, or reads it from standard input. New connections need it to log in as "
                  "this user.\nOpen connections are not affected.\nExample:\n  crema ctl password --address "
                  "127.0.0.1:6401");
}

} // namespace crema::cli
