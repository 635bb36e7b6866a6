// errc between actors: as a caf::error of its own category, so that it crosses nodes and can be told apart on arrival.
#pragma once

#include "base/error_words.hpp"
#include "base/types.hpp"

#include <caf/atom.hpp>
#include <caf/error.hpp>
#include <caf/exit_reason.hpp>
#include <caf/make_message.hpp>
#include <caf/sec.hpp>

#include <algorithm>
#include <string>

namespace crema {

constexpr caf::atom_value errc_category = caf::atom("crema");

inline caf::error make_errc(errc code, const std::string& text) {
  return caf::error{static_cast<uint8_t>(code), errc_category, caf::make_message(text)};
}

/// That a node is no member in the ring of this epoch, and not needed.
inline caf::error make_no_member(errc code, const std::string& text, uint64_t epoch) {
  return caf::error{static_cast<uint8_t>(code), errc_category, caf::make_message(text, epoch)};
}
/// Of make_no_member(); 0: it says none.
inline uint64_t epoch_of(const caf::error& e) {
  return e.context().match_elements<std::string, uint64_t>() ? e.context().get_as<uint64_t>(1) : 0;
}

/// errc::ok if `e` is none of ours (a timeout of CAF, say).
inline errc errc_of(const caf::error& e) {
  return e && e.category() == errc_category ? static_cast<errc>(e.code()) : errc::ok;
}

/// For people: the text that came with the error, or what it means: "n4 was removed from the cluster", "it was
/// stopped". The names that CAF and crema have for errors say nothing to those who do not know the code.
inline std::string text_of(const caf::error& e) {
  if (e == caf::sec::cannot_connect_to_node) // Its text is only the host.
    return "cannot connect";
  if (e && !e.context().empty() && e.context().match_element<std::string>(0))
    if (const auto& told = e.context().get_as<std::string>(0); !told.empty())
      return told;
  if (!e || errc_of(e) != errc::ok)
    return std::string{in_words(errc_of(e))};
  if (e == caf::sec::request_timeout)
    return "no answer in time";
  if (e == caf::sec::request_receiver_down || e == caf::exit_reason::unknown || e == caf::exit_reason::normal)
    return "it has ended";
  if (e == caf::exit_reason::user_shutdown || e == caf::exit_reason::kill)
    return "it was stopped";
  if (e == caf::exit_reason::remote_link_unreachable || e == caf::exit_reason::unreachable)
    return "the connection was lost";
  std::string name = "it failed"; // Of the others the names are words, joined by underscores.
  if (e.category() == caf::atom("system"))
    name = caf::to_string(static_cast<caf::sec>(e.code()));
  else if (e.category() == caf::atom("exit"))
    name = caf::to_string(static_cast<caf::exit_reason>(e.code()));
  std::replace(name.begin(), name.end(), '_', ' ');
  return name;
}

} // namespace crema
