#include "protocol/clients/note_streams.hpp"

#include "base/bytes.hpp"

#include <algorithm>
#include <utility>

namespace crema::protocol {

void note_streams::on_peers(const std::map<node_id, bool>& reachable, monotonic now) {
  for (auto& [node, p] : peers_) {
    auto found = reachable.find(node);
    if (!p.reachable || (found != reachable.end() && (found->second || p.stream == 0)))
      continue;
    p.reachable = false;
    p.stream = p.acknowledged = p.overdue = 0;
    p.waits.clear();
    break_incoming(node, p, now);
    distrust_again_ = now + settle_time;
  }
  for (const auto& [node, understands] : reachable) {
    auto& p = peers_[node];
    if (!std::exchange(p.reachable, true))
      p.uncovered_since = now;
    if (understands && p.stream == 0)
      begin_stream(node, p);
  }
}

void note_streams::begin_stream(node_id node, peer& p) {
  p.stream = ++last_stream_;
  p.acknowledged = 0;
  auto contents = out_.snapshot();
  contents.resize(std::max<size_t>(contents.size(), 1));
  p.required = p.told_tracking = p.sent + 1;
  for (size_t i = 0; i < contents.size(); ++i)
    transmit(node, p, i == 0 ? kind::first : kind::next, contents[i]);
}

/// On the wire: kind, tracking, stream, number, the stream and number last heard from the receiver, content.
void note_streams::transmit(node_id node, peer& p, kind what, std::string_view content) {
  if (what == kind::first || what == kind::next)
    ++p.sent;
  std::string note;
  byte_writer bytes{note};
  bytes.u8(static_cast<uint8_t>(what));
  bytes.u8(tracking_ ? 1 : 0);
  for (auto number : {p.stream, p.sent, p.heard_stream, p.heard})
    bytes.varint(number);
  bytes.raw(content);
  out_.transmit(node, std::move(note));
}

void note_streams::on_note(node_id from, std::string_view note, monotonic now) {
  byte_reader in{note};
  auto what = static_cast<kind>(in.u8());
  auto tracks = in.u8() != 0;
  auto stream = in.varint();
  auto number = in.varint();
  auto heard_stream = in.varint();
  auto heard = in.varint();
  if (!in.ok() || what > kind::first)
    return; // The next note shows the gap.
  auto& p = peers_[from];
  p.silent_ticks = 0;
  auto in_order = p.heard != 0 && stream == p.heard_stream && number == p.heard + (what == kind::next ? 1 : 0);
  if (what == kind::first || !in_order) {
    break_incoming(from, p, now);
    p.heard_stream = stream;
  }
  auto sent_before = p.sent;
  if (what == kind::first || (what == kind::next && in_order)) {
    p.heard = number;
    p.tracks = tracks;
    out_.apply(from, in.rest());
  }
  if (p.stream == 0)
    return;
  if (heard_stream == p.stream ? heard == 0 : p.acknowledged > 0) // The peer has lost this node's stream.
    begin_stream(from, p);
  else if (heard_stream == p.stream)
    p.acknowledged = std::max(p.acknowledged, heard);
  if (p.sent == sent_before && (what != kind::beat || p.heard == 0))
    transmit(from, p, kind::beat);
  review(from, p, now);
  while (!p.waits.empty() && p.waits.front().number <= p.acknowledged)
    p.waits.pop_front();
}

void note_streams::break_incoming(node_id node, peer& p, monotonic now) {
  p.tracks = false;
  if (std::exchange(p.heard, 0) != 0)
    out_.forget(node);
  review(node, p, now);
}

void note_streams::review(node_id node, peer& p, monotonic now) {
  auto covered = p.heard != 0 && p.stream != 0 && p.acknowledged >= p.required;
  if (std::exchange(p.covered, covered) == covered)
    return;
  if (covered)
    return out_.distrust(std::nullopt);
  p.uncovered_since = now;
  distrust_again_ = now + settle_time;
  out_.distrust(node);
}

void note_streams::on_tick(monotonic now) {
  auto distrusts = distrust_again_ && now >= *distrust_again_;
  if (distrusts)
    distrust_again_.reset();
  for (auto& [node, p] : peers_) {
    if (++p.silent_ticks > silent_ticks_max && (tracking_ || !p.reachable))
      break_incoming(node, p, now);
    if (!p.waits.empty() && now >= p.waits.front().until) {
      p.overdue = p.sent;
      p.required = p.told_tracking;
      review(node, p, now);
      p.waits.clear();
    }
    if (p.reachable && !p.covered && now >= p.uncovered_since + settle_time) {
      p.uncovered_since = now;
      distrusts = true;
    }
    if (p.stream != 0 && (tracking_ || p.tracks || p.heard == 0 || p.acknowledged < p.sent))
      transmit(node, p, p.acknowledged < p.sent ? kind::probe : kind::beat);
  }
  if (distrusts)
    out_.distrust(std::nullopt);
}

void note_streams::set_tracking(bool on) {
  if (std::exchange(tracking_, on) == on)
    return;
  for (auto& [node, p] : peers_) {
    p.silent_ticks = 0;
    send(node, {});
    p.told_tracking = p.sent;
  }
}

void note_streams::send(node_id to, std::string_view content) {
  if (auto found = peers_.find(to); found != peers_.end() && found->second.stream != 0)
    transmit(to, found->second, kind::next, content);
}

void note_streams::await(node_id node, const ticket& held, monotonic now) {
  auto found = peers_.find(node);
  if (found == peers_.end() || found->second.stream == 0 || found->second.acknowledged == found->second.sent)
    return;
  auto& p = found->second;
  if (p.acknowledged >= p.overdue)
    return p.waits.push_back({p.sent, now + patience, held});
  p.required = p.told_tracking; // A client may now read, although the peer does not know that it tracks.
  review(node, p, now);
}

std::vector<node_id> note_streams::receivers() const {
  std::vector<node_id> nodes;
  for (const auto& [node, p] : peers_)
    if (p.stream != 0)
      nodes.push_back(node);
  return nodes;
}

std::vector<node_id> note_streams::trackers() const {
  std::vector<node_id> nodes;
  for (const auto& [node, p] : peers_)
    if (p.tracks)
      nodes.push_back(node);
  return nodes;
}

bool note_streams::is_covered(node_id node) const {
  auto found = peers_.find(node);
  return found != peers_.end() && found->second.covered;
}

} // namespace crema::protocol
