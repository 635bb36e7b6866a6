#include "protocol/ring/address_book.hpp"

#include "base/bytes.hpp"

#include <utility>

namespace crema::protocol {

namespace {

constexpr uint8_t book_format = 1;

void write_address(byte_writer& out, const address& x) {
  out.bytes(x.host);
  out.be16(x.peer_port);
  out.be16(x.resp_port);
}

address read_address(byte_reader& in) {
  address x;
  x.host = in.bytes();
  x.peer_port = in.be16();
  x.resp_port = in.be16();
  return x;
}

address address_in_ring(const member& m) { return {m.host, m.peer_port, m.resp_port}; }

} // namespace

void address_book::begin(const ring& now, node_id self, const address& own,
                         const std::map<std::string, address>& filed) {
  auto remembered = [&](const member& m) {
    auto entry = entries_.find(m.id);
    return entry != entries_.end() ? entry->second.where : address_in_ring(m);
  };
  auto filed_before = std::exchange(filed_, {});
  news_.clear();
  self_ = self;
  size_t others = 0, elsewhere = 0;
  auto self_elsewhere = false;
  for (const auto& m : now.members) {
    if (m.id == self) {
      self_elsewhere = remembered(m) != own;
      continue;
    }
    auto said = filed.find(m.name);
    if (said == filed.end())
      continue;
    auto before = filed_before.find(m.id);
    if (said->second != (before != filed_before.end() ? before->second : address_in_ring(m)))
      news_.insert(m.id);
    filed_[m.id] = said->second;
    ++others;
    elsewhere += news_.count(m.id) > 0 && said->second != remembered(m) ? 1 : 0;
  }
  auto stamp = entries_[self].stamp;
  if (self_elsewhere && others > 0 && elsewhere == others) {
    distrusted_ = now.epoch;
    entries_.clear();
  }
  entries_[self] = {self, own, stamp + 1};
}

bool address_book::learn(const announced_address& x) {
  if (x.stamp == 0)
    return false;
  auto known = entries_.find(x.node);
  if (x.node == self_ && known != entries_.end()) {
    auto& mine = known->second;
    if (x.stamp < mine.stamp || (x.stamp == mine.stamp && x.where == mine.where))
      return false;
    mine.stamp = x.stamp + 1; // It is from before this node lost its disk.
    return true;
  }
  // Of two with one stamp, which come of a lost disk too, all keep the same until the member has heard of it.
  if (known != entries_.end() && std::tie(x.stamp, x.where) <= std::tie(known->second.stamp, known->second.where))
    return false;
  entries_[x.node] = x;
  news_.erase(x.node);
  return true;
}

std::vector<address> address_book::places_of(const ring& now, const member& m) const {
  std::vector<address> places;
  auto add = [&places](const address& x) {
    if (!contains(places, x))
      places.push_back(x);
  };
  auto entry = entries_.find(m.id);
  auto said = filed_.find(m.id);
  if (news_.contains(m.id))
    add(said->second);
  if (entry != entries_.end())
    add(entry->second.where);
  else if (now.epoch > distrusted_)
    add(address_in_ring(m));
  if (said != filed_.end())
    add(said->second);
  return places;
}

ring address_book::with_addresses(ring x) const {
  auto now = x;
  return with_addresses(now, std::move(x));
}

ring address_book::with_addresses(const ring& now, ring next) const {
  for (auto& m : next.members) {
    const auto* known = now.find(m.id);
    if (known == nullptr)
      continue;
    auto places = places_of(now, *known);
    auto at = places.empty() ? address{} : places.front();
    std::tie(m.host, m.peer_port, m.resp_port) = std::tie(at.host, at.peer_port, at.resp_port);
  }
  return next;
}

std::vector<announced_address> address_book::announced() const {
  std::vector<announced_address> all;
  all.reserve(entries_.size());
  for (const auto& [node, entry] : entries_)
    all.push_back(entry);
  return all;
}

std::string address_book::encode() const {
  std::string bytes;
  byte_writer out{bytes};
  out.u8(book_format);
  out.varint(to_index(self_));
  out.varint(distrusted_);
  out.varint(entries_.size());
  for (const auto& [node, entry] : entries_) {
    out.varint(to_index(node));
    out.varint(entry.stamp);
    write_address(out, entry.where);
  }
  out.varint(filed_.size());
  for (const auto& [node, where] : filed_) {
    out.varint(to_index(node));
    write_address(out, where);
  }
  return bytes;
}

std::optional<address_book> address_book::decode(std::string_view bytes) {
  byte_reader in{bytes};
  address_book x;
  if (in.u8() != book_format)
    return std::nullopt;
  x.self_ = static_cast<node_id>(in.varint());
  x.distrusted_ = in.varint();
  auto entries = in.varint();
  for (uint64_t i = 0; i < entries && in.ok(); ++i) {
    auto node = static_cast<node_id>(in.varint());
    auto stamp = in.varint();
    x.entries_[node] = {node, read_address(in), stamp};
  }
  auto filed = in.varint();
  for (uint64_t i = 0; i < filed && in.ok(); ++i) {
    auto node = static_cast<node_id>(in.varint());
    x.filed_[node] = read_address(in);
  }
  return in.finished() ? std::optional{std::move(x)} : std::nullopt;
}

} // namespace crema::protocol
