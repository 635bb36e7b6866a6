// Text as editors and configuration tools save it: with a byte order mark, CR LF, empty lines and comments. All
// secrets, passwords and files of users are read here.
#pragma once

#include "base/result.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace crema {

// The errors of these functions lack a subject, such as "is UTF-16 text", and never contain a part of the text.

struct saved_line {
  size_t number = 0; ///< The first line of the text has 1.
  std::string_view text;
};

std::string_view without_blanks(std::string_view text);

/// The lines that are not blank and do not begin with '#'. They keep their indentation.
result<std::vector<saved_line>> content_lines(std::string_view bytes);

/// The lines that hold secrets. They differ from content_lines(), because a secret can have any bytes: only LF and
/// CR LF end a line, and one word such as "#x7Qa" is no comment if the text has nothing else. A line that begins with
/// ';' or "//" and has several words is a comment too.
result<std::vector<saved_line>> secret_lines(std::string_view bytes);

struct saved_password {
  std::string text;
  std::string doubt; ///< A warning if the person may have meant another password. Like an error, it lacks a subject.
};
/// The first of the secret_lines(), including its spaces. A text without a line end is never a comment.
result<saved_password> read_password(std::string_view bytes);

/// The passwords with which a client tries to log in: that of read_password(), and then the bytes as they are, because
/// the server may have been given those.
std::vector<std::string> passwords_to_try(std::string_view bytes);

} // namespace crema
