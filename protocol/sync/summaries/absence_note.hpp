// The note that a node adds to a round of anti-entropy while the settled timestamp stands still. With it, members
// without a copy of a partition can forget or summarize dependencies on that partition.
#pragma once

#include "protocol/data/node_set.hpp"
#include "protocol/data/vnode_clocks.hpp"
#include "protocol/sync/hold_back/site_note.hpp"

namespace crema::protocol {

struct absence_note {
  uint64_t epoch = 0;
  bool has_doubts = false; ///< As in owner_report.
  timestamp level = 0;     ///< The lowest owner_reports::level() of the sender's vnodes, while a member is vacated.
  node_set lacking;
  timestamp time = 0;
  vnode_clocks everywhere; ///< All owners have these writes on disk.
  vnode_clocks present;    ///< All owners but `lacking` had these writes before their clocks reached `time`.
  site_note site{};

  /// On the wire: the fields in this order, as varints and sized bytes. A note without content has no bytes.
  std::string encode() const {
    std::string bytes;
    if (!has_doubts && level == 0 && everywhere.empty() && present.empty() && site.up.empty())
      return bytes;
    byte_writer out{bytes};
    out.varint(epoch);
    out.varint(has_doubts ? 1 : 0);
    out.varint(level);
    out.bytes(lacking.bytes());
    out.varint(time);
    for (const auto* list : {&everywhere, &present}) {
      std::string clocks;
      for (const auto& [vnode, clock] : *list)
        append_clock(clocks, vnode, clock);
      out.bytes(clocks);
    }
    out.bytes(site.up.bytes());
    out.bytes(site.held.bytes());
    out.varint(site.has_gathered ? 1 : 0);
    out.varint(site.summary_time);
    return bytes;
  }

  static std::optional<absence_note> decode(std::string_view bytes) {
    if (bytes.empty())
      return absence_note{};
    byte_reader in{bytes};
    absence_note x{in.varint(), in.varint() != 0, in.varint(), node_set{in.bytes()}, in.varint(), {}, {}};
    for (auto* list : {&x.everywhere, &x.present}) {
      auto clocks = decode_clocks(in.bytes());
      if (!clocks)
        return std::nullopt;
      *list = std::move(*clocks);
    }
    x.site = {node_set{in.bytes()}, node_set{in.bytes()}, in.varint() != 0, in.varint()};
    return in.finished() ? std::optional{std::move(x)} : std::nullopt;
  }
};

} // namespace crema::protocol
