#include "apps/backup/target/s3_settings.hpp"

#include "base/saved_text.hpp"
#include "base/text.hpp"
#include "base/whole_number.hpp"
#include "storage/files.hpp"

#include <cctype>
#include <cstdlib>
#include <map>

namespace crema::cli {

namespace {

using ini_section = std::map<std::string, std::string>;
using ini_file = std::map<std::string, ini_section>;

std::string trimmed(std::string_view text) { return std::string{without_blanks(text)}; }

std::string variable(const char* name) {
  const auto* value = std::getenv(name); // NOLINT(concurrency-mt-unsafe): nothing sets variables.
  return trimmed(value != nullptr ? value : "");
}

result<std::string> secret_variable(const char* name) {
  auto value = variable(name);
  auto read = value.empty() ? saved_password{} : read_password(value);
  if (!read)
    return fail(name + (" " + read.error().text));
  auto secret = trimmed(read->text);
  if (secret == read->text && !read->doubt.empty())
    return fail(std::string{name} + " has several lines");
  return secret;
}

std::string first_of(std::initializer_list<std::string> values) {
  const auto* found = std::find_if(values.begin(), values.end(), [](const auto& x) { return !x.empty(); });
  return found != values.end() ? *found : "";
}

bool has_only(std::string_view text, std::string_view signs) {
  return all_of(text,
                [signs](unsigned char c) { return std::isalnum(c) != 0 || signs.contains(static_cast<char>(c)); });
}

bool has_control_character(std::string_view text) {
  return any_of(text, [](unsigned char c) { return std::iscntrl(c) != 0; });
}

/// The indented lines after "s3 =" get names such as "s3.endpoint_url".
ini_file parse_ini(const std::vector<saved_line>& lines) {
  ini_file file;
  std::string section, parent;
  for (auto [number, raw] : lines) {
    auto line = trimmed(raw);
    if (line.front() == ';')
      continue;
    if (line.front() == '[') {
      section = trimmed(line.substr(1, line.find(']') - 1));
      file[section];
      parent.clear();
    } else if (auto equals = line.find('='); equals != std::string::npos) {
      auto name = to_lower(trimmed(line.substr(0, equals))), value = trimmed(line.substr(equals + 1));
      auto is_nested = !parent.empty() && raw.front() != line.front();
      file[section][is_nested ? parent + name : name] = value;
      if (!is_nested)
        parent = value.empty() ? name + "." : "";
    }
  }
  return file;
}

/// The file in the home directory may be out of reach, as it is for a sandboxed service.
result<ini_file> read_ini(const char* path_variable, const char* usual_name) {
  auto path = variable(path_variable), home = variable("HOME");
  if (path.empty() && home.empty())
    return ini_file{};
  auto file = path.empty() ? home + "/.aws/" + usual_name : path;
  auto content = storage::read_file(file);
  if (!path.empty() && !content.what.ok())
    return fail(content.what.error);
  auto text = content.bytes.value_or("");
  auto lines = content_lines(text);
  if (!lines)
    return fail(file + " " + lines.error().text);
  return parse_ini(*lines);
}

result<ini_section> read_profile() {
  CREMA_TRY(auto credentials, read_ini("AWS_SHARED_CREDENTIALS_FILE", "credentials"));
  CREMA_TRY(auto config, read_ini("AWS_CONFIG_FILE", "config"));
  auto name = first_of({variable("AWS_PROFILE"), "default"});
  if (name != "default" && credentials.count(name) + config.count("profile " + name) == 0)
    return fail("AWS_PROFILE names a profile that neither the credentials file nor the config file has");
  auto profile = credentials[name];
  profile.merge(config["profile " + name]);
  if (name == "default")
    profile.merge(config[name]);
  profile.merge(config["services " + profile["services"]]);
  return profile;
}

result<void> read_place(std::string_view place, s3_settings& x) {
  auto parts = split(place.substr(0, place.find_last_not_of('/') + 1), '/');
  if (parts.empty() || parts.front().empty() || parts.front().front() == '.' || !has_only(parts.front(), ".-_"))
    return fail("the URL names no bucket (allowed: s3://BUCKET/PREFIX, with the server in AWS_ENDPOINT_URL and the "
                "credentials in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY)");
  x.bucket = parts.front();
  for (auto part = parts.begin() + 1; part != parts.end(); ++part) {
    if (part->empty() || *part == "." || *part == ".." || has_control_character(*part))
      return fail("the prefix of the URL has an empty part, a part . or .., or a control character");
    x.prefix.append(*part).append("/");
  }
  return {};
}

result<void> read_credentials(ini_section& profile, s3_settings& x) {
  CREMA_TRY(x.key_id, secret_variable("AWS_ACCESS_KEY_ID"));
  CREMA_TRY(x.secret, secret_variable("AWS_SECRET_ACCESS_KEY"));
  CREMA_TRY(x.session_token, secret_variable("AWS_SESSION_TOKEN"));
  if (x.key_id.empty() && x.secret.empty()) {
    x.key_id = profile["aws_access_key_id"];
    x.secret = profile["aws_secret_access_key"];
    x.session_token = profile["aws_session_token"];
  }
  if (x.key_id.empty() || x.secret.empty())
    return fail("there are no credentials for S3 (allowed: AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or both keys "
                "in ~/.aws/credentials or in the file that AWS_SHARED_CREDENTIALS_FILE names)");
  if (has_control_character(x.key_id + x.secret + x.session_token))
    return fail("the credentials for S3 contain a control character");
  return {};
}

result<void> read_endpoint(ini_section& profile, s3_settings& x) {
  auto endpoint = first_of({variable("AWS_ENDPOINT_URL_S3"), variable("AWS_ENDPOINT_URL"), profile["s3.endpoint_url"],
                            profile["endpoint_url"]});
  x.region = first_of(
      {variable("AWS_REGION"), variable("AWS_DEFAULT_REGION"), profile["region"], endpoint.empty() ? "" : "us-east-1"});
  if (x.region.empty())
    return fail("no S3 server is named (allowed: AWS_ENDPOINT_URL, or AWS_REGION for Amazon S3)");
  if (!has_only(x.region, "-_"))
    return fail("the region of S3 is malformed (allowed: letters, digits, - and _)");
  auto style = profile["s3.addressing_style"];
  // Amazon's certificates do not cover a bucket with a dot in its name.
  auto is_in_host = style == "virtual" || (style != "path" && endpoint.empty() && has_only(x.bucket, "-"));
  if (endpoint.empty())
    endpoint = "https://s3." + x.region + (x.region.rfind("cn-", 0) == 0 ? ".amazonaws.com.cn" : ".amazonaws.com");
  endpoint.erase(endpoint.find_last_not_of('/') + 1);
  if ((!endpoint.starts_with("http://") && endpoint.rfind("https://", 0) != 0) || !has_only(endpoint, ".-_:/[]"))
    return fail("the endpoint of S3 is malformed (allowed: https://HOST[:PORT] or http://HOST[:PORT])");
  x.bucket_url = is_in_host ? endpoint.insert(endpoint.find("//") + 2, x.bucket + ".") : endpoint + "/" + x.bucket;
  return {};
}

} // namespace

std::string s3_settings::url_of(const std::string& name) const {
  auto url = "s3://" + bucket + "/" + prefix + name;
  return url.erase(url.find_last_not_of('/') + 1);
}

result<s3_settings> read_s3_settings(std::string_view place) {
  s3_settings x;
  CREMA_CHECK(read_place(place, x));
  CREMA_TRY(auto profile, read_profile());
  CREMA_CHECK(read_credentials(profile, x));
  CREMA_CHECK(read_endpoint(profile, x));
  x.ca_bundle = first_of({variable("AWS_CA_BUNDLE"), profile["ca_bundle"]});
  if (auto attempts = first_of({variable("AWS_MAX_ATTEMPTS"), profile["max_attempts"]}); !attempts.empty())
    x.attempts_max = protocol::parse_whole<uint32_t>(attempts).value_or(0);
  if (x.attempts_max == 0)
    return fail("AWS_MAX_ATTEMPTS or max_attempts is malformed (allowed: a number from 1 on)");
  return x;
}

} // namespace crema::cli
