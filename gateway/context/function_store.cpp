#include "gateway/context/function_store.hpp"

#include "base/bytes.hpp"
#include "base/text.hpp"
#include "protocol/ring/ring.hpp"

namespace crema::gateway::resp {

namespace {

using commands::function_library;
using commands::library_function;

std::string library_setting(std::string_view name) { return protocol::setting::library_prefix + std::string{name}; }
std::string function_setting(std::string_view name) { return "function/" + to_lower(name); }

std::string encode_library(const function_library& library) {
  std::string encoded;
  protocol::byte_writer out{encoded};
  out.varint(library.functions.size());
  for (const auto& x : library.functions) {
    out.bytes(x.name);
    out.varint(x.flags);
    out.u8(x.description ? 1 : 0);
    out.bytes(x.description.value_or(""));
  }
  out.bytes(library.code);
  return encoded;
}

/// Calls `visit(name, flags, description)` for each function, and copies nothing. @returns the code.
template <class Visit>
std::string_view read_library(std::string_view encoded, const Visit& visit) {
  protocol::byte_reader in{encoded};
  for (auto count = in.varint(); count > 0 && in.ok(); --count) {
    auto name = in.bytes();
    auto flags = in.varint();
    auto is_described = in.u8() != 0;
    auto description = in.bytes();
    visit(name, flags, is_described ? std::optional{description} : std::nullopt);
  }
  return in.bytes();
}

} // namespace

std::optional<callable_function> find_function(const ring_settings& settings, std::string_view name) {
  auto library = settings.text_of(library_setting(settings.text_of(function_setting(name))));
  if (library.empty())
    return std::nullopt;
  callable_function found;
  found.code = read_library(library, [&, wanted = to_lower(name)](auto own_name, auto flags, auto) {
    if (iequals(own_name, wanted))
      found = {own_name, {}, library_function{{}, {}, flags}.writes()};
  });
  return found.name.empty() ? std::nullopt : std::optional{found};
}

std::vector<function_library> stored_libraries(const ring_settings& settings) {
  std::vector<function_library> all;
  auto prefix = library_setting("");
  for (const auto* x = settings.lower_bound(prefix); x != settings.end() && x->first.starts_with(prefix); ++x) {
    auto& library = all.emplace_back();
    library.name = x->first.substr(prefix.size());
    library.code = read_library(x->second, [&](auto name, auto flags, auto description) {
      library.functions.push_back({std::string{name}, std::optional<std::string>{description}, flags});
    });
  }
  return all;
}

result<void> add_library(settings_draft& settings, const function_library& library) {
  for (const auto& x : library.functions) {
    auto setting = function_setting(x.name);
    if (!settings.text_of(setting).empty())
      return fail("ERR Function " + x.name + " already exists");
    settings.changes[setting] = library.name;
  }
  settings.changes[library_setting(library.name)] = encode_library(library);
  return {};
}

bool remove_library(settings_draft& settings, const std::string& name) {
  auto library = settings.text_of(library_setting(name));
  if (library.empty())
    return false;
  read_library(library, [&](auto function, auto, auto) { settings.changes[function_setting(function)].clear(); });
  settings.changes[library_setting(name)].clear();
  return true;
}

} // namespace crema::gateway::resp
