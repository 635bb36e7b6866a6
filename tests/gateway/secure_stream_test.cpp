#include "gateway/http/secure_stream.hpp"

#include <boost/asio/io_context.hpp>
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <thread>

namespace crema::gateway::http::secure_stream_test {
namespace {

using boost::asio::ip::tcp;
using namespace std::chrono_literals;

/// Both ends of a connection that holds little.
class SecureStream : public testing::Test {
protected:
  SecureStream() {
    tcp::acceptor door{loop, tcp::endpoint{boost::asio::ip::address_v4::loopback(), 0}};
    client.open(tcp::v4());
    client.set_option(tcp::socket::receive_buffer_size(32 << 10));
    client.connect(door.local_endpoint());
    auto accepted = door.accept();
    accepted.set_option(tcp::socket::send_buffer_size(32 << 10));
    stream = std::make_shared<secure_stream>(std::move(accepted));
  }
  void write(const std::string& bytes) {
    stream->write(bytes, [this](const secure_stream::error& e, size_t) { result = e; });
  }

  boost::asio::io_context loop;
  tcp::socket client{loop};
  std::shared_ptr<secure_stream> stream;
  std::optional<secure_stream::error> result;
};

TEST_F(SecureStream, ASlowClientHasTimeForEachPiece) {
  std::string bytes(size_t{2} << 20, 'x');
  stream->expires_after(2s);
  write(bytes);
  std::thread reader([&] {
    std::string piece(32 << 10, '\0');
    for (size_t read = 0; read < bytes.size();) {
      std::this_thread::sleep_for(50ms); // In all longer than the limit.
      secure_stream::error e;
      auto size = client.read_some(boost::asio::buffer(piece), e);
      if (e)
        break;
      read += size;
    }
  });
  loop.run();
  reader.join();
  ASSERT_TRUE(result);
  EXPECT_FALSE(*result) << result->message();
}

TEST_F(SecureStream, AClientThatTakesNothingIsLetGo) {
  std::string bytes(size_t{8} << 20, 'x');
  stream->expires_after(50ms);
  write(bytes);
  loop.run();
  ASSERT_TRUE(result);
  EXPECT_TRUE(*result);
}

} // namespace
} // namespace crema::gateway::http::secure_stream_test
