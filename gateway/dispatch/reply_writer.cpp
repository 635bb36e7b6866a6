#include "gateway/dispatch/reply_writer.hpp"

#include "protocol/modes/strong/request.hpp"

#include <boost/container/small_vector.hpp>

#include <algorithm>
#include <stdexcept>
#include <utility>

namespace crema::gateway::resp {

namespace {

using reply_kind = commands::reply::kind;

/// A primary of an older release does not know the commands that came later.
void write_error_reply(writer& out, std::string_view text) {
  constexpr std::string_view unknown = "ERR unknown command '";
  if (!text.starts_with(unknown) || text.back() != '\'')
    return out.error(text);
  out.error(commands::unfinished_upgrade(text.substr(unknown.size(), text.size() - unknown.size() - 1)).error().text);
}

bool nests_pairs(reply_kind what, bool resp3) { return what == (resp3 ? reply_kind::pairs : reply_kind::entries); }

void write_reply_head(writer& out, const protocol::strong::reply_head& x) {
  switch (x.what) {
  case reply_kind::nil:
    return out.null();
  case reply_kind::nil_array:
    return out.null_array();
  case reply_kind::status:
    return out.simple(x.text);
  case reply_kind::error:
    return write_error_reply(out, x.text);
  case reply_kind::integer:
    return out.integer(x.number);
  case reply_kind::boolean:
    return out.resp3() ? out.raw(x.number != 0 ? "#t\r\n" : "#f\r\n") : out.integer(x.number);
  case reply_kind::bulk:
    return out.bulk(x.text);
  case reply_kind::real:
    return out.real(x.text);
  case reply_kind::big_number:
    return out.big_number(x.text);
  case reply_kind::verbatim:
    return out.verbatim(x.text.substr(std::min<size_t>(4, x.text.size())), x.text.substr(0, 3));
  case reply_kind::published:
    return;
  case reply_kind::set:
    return out.set(x.items);
  case reply_kind::array:
  case reply_kind::pairs:
    return out.array(nests_pairs(x.what, out.resp3()) ? x.items / 2 : x.items);
  case reply_kind::map:
  case reply_kind::entries:
    nests_pairs(x.what, out.resp3()) ? out.array(x.items / 2) : out.map(x.items / 2);
  }
}

/// Translates encoded replies into RESP. It can stop between any two items, and inside a long string.
class reply_translator {
public:
  reply_translator(std::string_view encoded, size_t count) : in_(encoded), open_{{reply_kind::array, count, 0}} {}

  /// Writes until the output has `until` bytes. @returns true if the input has ended, or is malformed.
  bool write(writer& out, size_t until) {
    while (in_.ok() && (!open_.empty() || !content_.empty())) {
      if (out.out().size() >= until)
        return false;
      content_.empty() ? write_item(out) : write_content(out, until - out.out().size());
    }
    return true;
  }
  bool is_well_formed() const { return in_.finished(); }

private:
  struct open_list {
    reply_kind what;
    uint64_t items, begun;
  };

  void write_item(writer& out) {
    auto& list = open_.back();
    auto x = protocol::strong::read_reply_head(in_, static_cast<int>(open_.size()) - 1);
    auto index = list.begun++;
    if (index % 2 == 0 && nests_pairs(list.what, out.resp3()))
      out.array(2);
    if (list.what != reply_kind::published || index == 0) // Only the script's own reply is for the client.
      begin_item(out, x);
    while (!open_.empty() && open_.back().begun == open_.back().items)
      open_.pop_back();
  }

  void begin_item(writer& out, const protocol::strong::reply_head& x) {
    if (x.items > 0)
      open_.push_back({x.what, x.items, 0});
    if (x.what != reply_kind::bulk || x.text.size() <= reply_steps::step_bytes)
      return write_reply_head(out, x);
    out.begin_bulk(x.text.size());
    content_ = x.text;
  }

  void write_content(writer& out, size_t bytes_max) {
    out.raw(content_.substr(0, bytes_max));
    content_.remove_prefix(std::min(bytes_max, content_.size()));
    if (content_.empty())
      out.raw("\r\n");
  }

  protocol::byte_reader in_;
  boost::container::small_vector<open_list, 4> open_;
  std::string_view content_; // The unwritten part of a long string.
};

} // namespace

void write_encoded_reply(writer& out, std::string_view encoded) {
  auto start = out.out().size();
  reply_translator translator{encoded, 1};
  if (translator.write(out, SIZE_MAX) && translator.is_well_formed())
    return;
  out.out().resize(start);
  out.error(undecodable_reply);
}

void add_encoded_replies(reply_steps& steps, bool resp3, std::shared_ptr<const std::string> owner,
                         std::string_view encoded, size_t count) {
  auto step = [resp3, kept = std::move(owner), translator = reply_translator{encoded, count}](std::string& text,
                                                                                              size_t until) mutable {
    writer out(text, resp3);
    auto has_ended = translator.write(out, until);
    if (has_ended && !translator.is_well_formed())
      throw std::runtime_error{std::string{undecodable_reply}};
    return has_ended;
  };
  steps.add(std::move(step), encoded.size());
}

void write_reply(writer& out, const commands::reply& x) { write_encoded_reply(out, protocol::strong::encode(x)); }

} // namespace crema::gateway::resp
