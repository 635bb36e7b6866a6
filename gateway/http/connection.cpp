#include "gateway/http/connection.hpp"

#include <boost/beast/core/string.hpp>
#include <boost/beast/http/write.hpp>
#include <fmt/format.h>

#include <sstream>
#include <stdexcept>
#include <utility>

namespace crema::gateway::http {

namespace asio = boost::asio;
namespace beast = boost::beast;

namespace {

/// A key of 64 KiB, percent-encoded, with an ETag that holds a context.
constexpr uint32_t header_bytes_max = 320 * 1024;
/// More is refused, so that a few clients cannot take all the memory.
constexpr uint64_t bodies_bytes_max = uint64_t{256} << 20;
constexpr std::chrono::seconds io_timeout{10};
constexpr std::chrono::seconds idle_timeout{75};
constexpr std::chrono::seconds linger_timeout{2};
constexpr size_t body_read_bytes = size_t{64} << 10;
constexpr uint64_t linger_bytes_max = uint64_t{64} << 20;

std::string text_of(beast::string_view x) { return {x.data(), x.size()}; }

std::string text_of(const response& head) {
  std::ostringstream text;
  text << head.base();
  return text.str();
}

/// A header that would make the body something else than the value, or a write conditional in an unknown way.
std::optional<problem> check_meaning(const request& r) {
  auto is_only = [&r](field name, const char* value) {
    return r.count(name) == 0 || (r.count(name) == 1 && beast::iequals(r[name], value));
  };
  auto writes = r.method() != beast_http::verb::get && r.method() != beast_http::verb::head;
  const auto* wrong = !is_only(field::transfer_encoding, "chunked")             ? "Transfer-Encoding (allowed: chunked)"
                      : writes && !is_only(field::content_encoding, "identity") ? "Content-Encoding (allowed: identity)"
                      : writes && r.count(field::content_range) > 0       ? "Content-Range (allowed: the whole value)"
                      : writes && r.count(field::if_unmodified_since) > 0 ? "If-Unmodified-Since (allowed: If-Match)"
                      : r.count(field::if_match) > 1 || (writes && r.count(field::if_none_match) > 1)
                          ? "a repeated condition"
                          : nullptr;
  return wrong != nullptr ? std::optional{make_problem("bad_request", std::string{"not supported: "} + wrong)}
                          : std::nullopt;
}

} // namespace

connection::connection(asio::ip::tcp::socket socket, connection_host& host)
    : host_(host), stream_(std::make_shared<secure_stream>(std::move(socket))) {
  ++host_.open;
}

connection::~connection() {
  host_.body_bytes -= counted_;
  --host_.open;
}

bool connection::hold_body(uint64_t bytes) {
  host_.body_bytes += bytes;
  host_.body_bytes -= std::exchange(counted_, bytes);
  if (host_.body_bytes <= bodies_bytes_max || host_.body_bytes == bytes)
    return true;
  refuse_unread(
      make_problem("busy", fmt::format("bodies of {} MiB are held for all clients together", bodies_bytes_max >> 20)));
  return false;
}

void connection::begin() {
  if (!host_.tls)
    return read_request();
  stream_->expires_after(idle_timeout);
  stream_->begin(host_.tls, [self = shared_from_this()](const error& e, size_t) {
    if (e)
      return;
    self->certificate_ = self->stream_->shown_name();
    self->read_request();
  });
}

void connection::read_more(step then, size_t bytes) {
  auto room = buffer_.prepare(bytes);
  stream_->read_some(static_cast<char*>(room.data()), room.size(),
                     [self = shared_from_this(), then](const error& e, size_t size) {
                       self->buffer_.commit(size);
                       (self.get()->*then)(e);
                     });
}

/// Empty lines in front of a request are no part of it (RFC 9112, 2.2).
void connection::read_request(const error& of_read) {
  if (of_read)
    return;
  for (; buffer_.size() > 0; buffer_.consume(1)) {
    auto first = *static_cast<const char*>(buffer_.data().data());
    if (first == '\r' || first == '\n')
      continue;
    if (first == '*') { // No HTTP method begins with it, each command of RESP does.
      out_ = host_.to_redis;
      goes_on_ = false;
      return write_last();
    }
    parser_.emplace();
    parser_->header_limit(header_bytes_max);
    parser_->body_limit(boost::none); // Each path has its own; what is too long is refused by the header.
    stream_->expires_after(io_timeout);
    return read_header();
  }
  stream_->expires_after(idle_timeout);
  read_more(&connection::read_request);
}

connection::error connection::parse(const error& of_read) try {
  auto e = of_read;
  if (e == asio::error::eof)
    parser_->put_eof(e);
  else if (!e && buffer_.size() > 0)
    buffer_.consume(parser_->put(buffer_.data(), e));
  return e;
} catch (const std::length_error&) { // Beast stores no field of 64 KiB or more.
  return beast_http::error::header_limit;
}

void connection::read_header(const error& of_read) {
  auto e = parse(of_read);
  if (e == beast_http::error::need_more)
    return read_more(&connection::read_header);
  e ? refuse_malformed(e) : on_header();
}

std::optional<problem> connection::check_form() {
  const auto& r = parser_->get();
  if (host_.tls && host_.tls->how().clients == tls::use::require && !stream_->encrypted())
    return make_problem("needs_tls", "this node takes clients by TLS only");
  auto hosts = r.count(field::host);
  if (hosts > 1 || (hosts == 0 && r.version() >= 11))
    return make_problem("bad_request", hosts > 1 ? "there are several headers Host" : "the header Host is missing");
  if (auto wrong = check_meaning(r))
    return wrong;
  auto where = parse_target({r.target().data(), r.target().size()});
  if (!where)
    return make_problem("bad_request", "the path is malformed");
  where_ = std::move(*where);
  route_ = find_route(where_);
  if (route_ == nullptr)
    return make_problem("no_such_path", "there is nothing at " + where_.path.substr(0, 256));
  auto method = text_of(r.method_string());
  if (!(", " + std::string(route_->methods) + ",").contains(", " + method + ","))
    return make_problem("wrong_method", fmt::format("{} is not for {} (allowed: {})", method.substr(0, 32),
                                                    route_->path, route_->methods));
  if (auto expected = r[field::expect]; !expected.empty() && !beast::iequals(expected, "100-continue"))
    return make_problem("wrong_expectation", "Expect: " + text_of(expected).substr(0, 64));
  return host_.check(*route_, *this);
}

void connection::on_header() {
  if (auto wrong = check_form())
    return refuse_unread(*wrong);
  auto size = parser_->content_length().value_or(0);
  if (size > route_->body_bytes_max)
    return refuse_unread(
        make_problem("too_big", fmt::format("a body of {} bytes (allowed: {})", size, route_->body_bytes_max)));
  if (!hold_body(size))
    return;
  parser_->body_limit(route_->body_bytes_max);
  parser_->eager(true);
  if (!parser_->is_done() && beast::iequals(parser_->get()[field::expect], "100-continue"))
    return continue_first();
  read_body();
}

void connection::continue_first() {
  stream_->write("HTTP/1.1 100 Continue\r\n\r\n", [self = shared_from_this()](const error& e, size_t) {
    if (!e)
      self->read_body();
  });
}

void connection::read_body(const error& of_read) {
  auto e = parser_->is_done() ? error() : parse(of_read);
  if (e == beast_http::error::body_limit)
    return refuse_unread(make_problem("too_big", fmt::format("a body of more than {} bytes", route_->body_bytes_max)));
  if (e == beast_http::error::partial_message)
    return;
  if (e && e != beast_http::error::need_more)
    return refuse_malformed(e);
  if (parser_->chunked() && !hold_body(parser_->get().body().size()))
    return;
  if (parser_->is_done())
    return host_.serve(*route_, shared_from_this());
  stream_->expires_after(io_timeout); // A slow client has time for each piece.
  read_more(&connection::read_body, body_read_bytes);
}

/// Its body is still to come, and is thrown away.
void connection::refuse_unread(const problem& x) {
  last_ = !parser_->is_done() || parser_->get().count(field::transfer_encoding) > 0; // Its end may be unknown.
  auto r = refuse(parser_->get(), x);
  if (route_ != nullptr && x.kind->answer == status::method_not_allowed)
    r.set(field::allow, beast::string_view(route_->methods.data(), route_->methods.size()));
  answer(std::move(r));
}

/// Not HTTP, or too much of it.
void connection::refuse_malformed(const error& e) {
  if (e.category() != beast_http::make_error_code(beast_http::error::bad_method).category())
    return;
  last_ = true;
  auto too_big = e == beast_http::error::header_limit;
  answer(refuse({}, make_problem(too_big ? "header_too_big" : "bad_request",
                                 too_big ? fmt::format("the header has more than {} bytes, or a field of 64 KiB",
                                                       header_bytes_max)
                                         : e.message())));
}

void connection::answer(response&& r) {
  host_.body_bytes -= std::exchange(counted_, 0);
  if (last_)
    r.keep_alive(false);
  goes_on_ = r.keep_alive();
  out_ = std::move(r.body());
  out_.insert(0, text_of(r));
  write_last();
}

void connection::write_last() {
  stream_->expires_after(io_timeout);
  stream_->write(out_, [self = shared_from_this()](const error& e, size_t) {
    if (e)
      return;
    std::string().swap(self->out_);
    self->goes_on_ ? self->read_request() : self->linger();
  });
}

/// Bytes that are left unread would turn the answer into a reset.
void connection::linger() {
  stream_->say_end();
  stream_->expires_after(linger_timeout);
  throw_away({});
}

void connection::throw_away(const error& of_read) {
  lingered_ += buffer_.size();
  buffer_.consume(buffer_.size());
  if (!of_read && lingered_ < linger_bytes_max)
    read_more(&connection::throw_away, body_read_bytes);
}

// -- A body in pieces -------------------------------------------------------------------------------------------------

void connection::begin_body(response&& head) {
  host_.body_bytes -= std::exchange(counted_, 0);
  chunked_ = head.version() >= 11;
  head.erase(field::content_length);
  if (chunked_)
    head.chunked(true);
  else
    head.keep_alive(false); // Its end is that of the connection.
  goes_on_ = head.keep_alive();
  out_ = text_of(head);
}

void connection::add_piece(std::string_view piece) {
  if (chunked_)
    out_ += fmt::format("{:x}\r\n", piece.size());
  out_ += piece;
  if (chunked_)
    out_ += "\r\n";
}

void connection::write_body(std::string piece, std::function<void(bool is_taken)> then) {
  add_piece(piece);
  stream_->expires_after(io_timeout);
  stream_->write(out_, [self = shared_from_this(), then = std::move(then)](const error& e, size_t) {
    self->out_.clear();
    then(!e);
  });
}

void connection::end_body(std::string last) {
  if (!last.empty())
    add_piece(last);
  if (chunked_)
    out_ += "0\r\n\r\n";
  write_last();
}

} // namespace crema::gateway::http
