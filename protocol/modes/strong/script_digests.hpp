// EVALSHA sends a long script to the primary as its SHA-1. A primary that lacks the script refuses the request with
// errc::behind before anything runs. Every later copy of the request has the text, which the primary then caches.
//
// A large transaction has the text of a script once, and its digest in each further call. Its primary caches the texts
// of any copy, so it knows the digests that follow them.
#pragma once

#include "protocol/modes/strong/request.hpp"

namespace crema::protocol::strong {

/// As script_call::function, it marks a script that is given by its digest. No function can have this name.
constexpr std::string_view digest_mark = "#";

/// A shorter script gains nothing. A longer one must be in the first copy, which alone gets time for a slow link.
constexpr bool suits_digest(size_t script_bytes) { return script_bytes >= 512 && script_bytes <= size_t{128} << 10; }

/// A transaction begins to repeat scripts by their digests at this size.
constexpr size_t large_transaction_bytes = size_t{1} << 20;
/// The limit for the texts that those digests stand for, which the primary holds in memory.
constexpr size_t repeated_script_bytes_max = size_t{256} << 20;

/// Replaces each digest by its script. @returns false if one is unknown.
/// @param find returns a pointer to the script of a digest, or null.
/// @param on_text gets each script that came as text and suits a digest.
template <class Find, class OnText>
bool resolve_digests(request& x, const Find& find, const OnText& on_text) {
  for (auto& args : x.commands) {
    auto script = args.size() > 2 ? script_call_of(args.front()) : std::nullopt;
    if (script && script->function.empty() && suits_digest(args[1].size()))
      on_text(args[1]);
    if (!script || script->function != digest_mark)
      continue;
    auto text = find(args[1]);
    if (text == nullptr)
      return false;
    script->function.clear();
    args[0] = name_of(*script);
    args[1] = *text;
  }
  return true;
}

} // namespace crema::protocol::strong
