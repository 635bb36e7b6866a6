// What CAF has for a TCP connection, but it reads as much as there is: CAF asks the kernel for each header, and then
// for each message. And it sends once in each turn of the loop, without waiting until the kernel says that it may.
#pragma once

#include "actors/link/open_connection.hpp"
#include "actors/loop/links_loop.hpp"

#include <caf/io/network/stream_impl.hpp>
#include <caf/io/scribe.hpp>

#include <memory>
#include <string>
#include <vector>

namespace crema {

/// As caf::policy::tcp. @param tls null: the connection is not encrypted.
caf::io::network::rw_state send_some(tls::socket* tls, size_t& size, int fd, const void* bytes, size_t size_max);
caf::io::network::rw_state receive_some(tls::socket* tls, size_t& size, int fd, void* out, size_t size_max);

/// A policy of caf::io::network::stream_impl.
class wide_reads {
public:
  using native_socket = caf::io::network::native_socket;
  using rw_state = caf::io::network::rw_state;

  /// @param tls null: the connection is not encrypted.
  explicit wide_reads(tls::socket* tls) : tls_(tls) {}

  rw_state read_some(size_t& size, native_socket fd, void* out, size_t size_max);
  rw_state write_some(size_t& size, native_socket fd, const void* bytes, size_t size_max);
  /// The kernel does not tell of what is here already.
  bool must_read_more(native_socket, size_t) const { return begin_ != end_ || (tls_ != nullptr && tls_->has_more()); }

private:
  tls::socket* tls_;
  static constexpr size_t bytes_max = size_t{64} << 10;
  std::vector<char> bytes_;
  size_t begin_ = 0, end_ = 0;
  bool drained_ = false; // The last read took all there was: asking again would be in vain.
};

class wide_scribe : public caf::io::scribe {
public:
  wide_scribe(links_loop& loop, caf::io::network::native_socket fd, std::unique_ptr<tls::socket> tls);

  /// What the socket takes at once; the rest when it takes more.
  void send();

  bool consume(caf::execution_unit* loop, const void* data, size_t size) override;
  void configure_read(caf::io::receive_policy::config config) override;
  void ack_writes(bool enable) override { stream_.ack_writes(enable); }
  std::vector<char>& wr_buf() override { return stream_.wr_buf(); }
  std::vector<char>& rd_buf() override { return stream_.rd_buf(); }
  void graceful_shutdown() override;
  void flush() override;
  std::string addr() const override;
  uint16_t port() const override;
  void add_to_loop() override { stream_.activate(this); }
  void remove_from_loop() override;

private:
  struct stream final : caf::io::network::stream_impl<wide_reads> {
    using stream_impl::stream_impl;
    bool writing() const { return state_.writing; }
    int release() { return std::exchange(fd_, -1); }
  };

  std::unique_ptr<tls::socket> tls_; // Before stream_, which uses it.

protected:
  /// For a destructor, when the loop has let go of the connection: it stays open.
  open_connection release() { return open_connection{stream_.release(), std::move(tls_)}; }

  links_loop& loop_;
  stream stream_;

private:
  bool launched_ = false;
  bool will_send_ = false;
};

} // namespace crema
