#include "commands/collections/head.hpp"

namespace crema::commands {

namespace {

void copy_children(page_overlay& pages, const garbage& parent, const std::string& new_id) {
  for (const auto& link : cells_of(parent.node)) {
    auto number = link.child().page;
    auto child = pages.read_page(page_name(parent.tree_id, number));
    if (parent.height > 1)
      copy_children(pages, {parent.tree_id, static_cast<uint8_t>(parent.height - 1), child}, new_id);
    pages.change(page_name(new_id, number), {page_change::kind::created, std::move(child)});
  }
}

} // namespace

std::optional<collection_head> collection_head::decode(std::string_view bytes) {
  protocol::byte_reader in{bytes};
  collection_head x;
  x.numbers.tree_id = in.bytes();
  x.numbers.next = in.varint();
  x.meta = in.bytes();
  for (auto& root : x.roots) {
    root.height = in.u8();
    root.count = in.varint();
    root.node = in.bytes();
  }
  return in.finished() ? std::optional{std::move(x)} : std::nullopt;
}

collection_head::outline collection_head::outline_of(std::string_view bytes) {
  protocol::byte_reader in{bytes};
  in.bytes();
  in.varint();
  outline x{in.bytes()};
  for (auto& count : x.counts) {
    in.u8();
    count = in.varint();
    in.bytes();
  }
  return in.finished() ? x : outline{};
}

std::string collection_head::encode() const {
  std::string bytes;
  bytes.reserve(32 + meta.size() + roots[0].node.size() + roots[1].node.size());
  protocol::byte_writer out{bytes};
  out.bytes(numbers.tree_id);
  out.varint(numbers.next);
  out.bytes(meta);
  for (const auto& root : roots) {
    out.u8(root.height);
    out.varint(root.count);
    out.bytes(root.node);
  }
  return bytes;
}

std::vector<garbage> collection_head::as_garbage() const {
  std::vector<garbage> all;
  for (const auto& root : roots)
    if (root.height > 0)
      all.push_back({numbers.tree_id, root.height, root.node});
  return all;
}

void collection_head::copy_pages(page_overlay& pages) {
  auto new_id = has_pages() ? pages.new_tree_id() : "";
  for (const auto& root : as_garbage())
    copy_children(pages, root, new_id);
  numbers.tree_id = std::move(new_id);
}

} // namespace crema::commands
