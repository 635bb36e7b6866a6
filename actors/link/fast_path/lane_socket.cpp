#include "actors/link/fast_path/lane_socket.hpp"

#include "actors/link/fast_path/direct_transport.hpp"

#include <caf/io/basp_broker.hpp>
#include <caf/io/middleman.hpp>

#include <algorithm>
#include <cstring>
#include <utility>

namespace crema {

namespace {

/// Room for one read, at least.
constexpr size_t lane_read_bytes = size_t{64} << 10;
/// A buffer that has grown beyond this is freed when it is empty.
constexpr size_t lane_buffer_bytes_max = size_t{2} << 20;

/// Thread-safe: CAF's own workers do the same.
caf::strong_actor_ptr proxy_of(caf::actor_system& system, const caf::node_id& node, caf::actor_id id) {
  auto broker = system.middleman().named_broker<caf::io::basp_broker>(caf::atom("BASP"));
  return caf::actor_cast<caf::io::basp_broker*>(broker)->proxies().get_or_put(node, id);
}

} // namespace

lane_socket::lane_socket(links_loop& lane, open_connection connection, caf::strong_actor_ptr there,
                         std::function<void(const std::string&)> broken)
    : lane_(lane), fd_(std::exchange(connection.fd, -1)), tls_(std::move(connection.tls)), there_(std::move(there)),
      broken_(std::move(broken)) {
  gate_.recognise();
  sockets_.watch(fd_, *this, awaited_);
}

lane_socket::~lane_socket() { close(); }

void lane_socket::begin_sending() {
  if (fd_ >= 0)
    direct_transport::of(lane_).own_links[there_->node()] = this;
}

void lane_socket::begin_reading() {
  if (fd_ < 0)
    return;
  awaited_.in = true;
  sockets_.watch(fd_, *this, awaited_);
  read(); // The kernel does not tell of what TLS has read already.
}

void lane_socket::send() {
  if (!awaited_.out)
    write();
}

void lane_socket::on_socket(client_loop::directions ready) {
  if (ready.out && awaited_.out)
    write();
  if (ready.in && awaited_.in)
    read();
  if (ready.in && ready.out && fd_ >= 0) // Told of a broken socket, and only once.
    fail("connection lost");
}

void lane_socket::write() {
  if (fd_ < 0 || output_.empty())
    return;
  size_t size = 0;
  if (send_some(tls_.get(), size, fd_, &output_[sent_], output_.size() - sent_) != wide_reads::rw_state::success)
    return fail("connection lost");
  sent_ += size;
  if (sent_ > output_.size() / 2)
    output_.erase(output_.begin(), output_.begin() + static_cast<std::ptrdiff_t>(std::exchange(sent_, 0)));
  if (output_.empty() && output_.capacity() > lane_buffer_bytes_max)
    output_.shrink_to_fit();
  if (std::exchange(awaited_.out, !output_.empty()) == output_.empty())
    sockets_.watch(fd_, *this, awaited_);
}

void lane_socket::read() {
  for (auto more = true; more && fd_ >= 0; more = tls_ && tls_->has_more()) {
    input_.resize(std::max(input_.size(), received_ + lane_read_bytes));
    size_t size = 0;
    auto state = receive_some(tls_.get(), size, fd_, &input_[received_], input_.size() - received_);
    if (state != wide_reads::rw_state::success || has_ended(*there_))
      return fail("connection lost");
    received_ += size;
    take_frames();
  }
}

void lane_socket::take_frames() {
  constexpr auto header_bytes = protocol::basp_gate::header_bytes;
  std::string_view rest{input_.data(), received_};
  while (rest.size() >= header_bytes && fd_ >= 0) {
    auto size = gate_.begin(rest.substr(0, header_bytes));
    if (!size)
      return fail("not a header that a node sends");
    if (rest.size() < header_bytes + *size)
      break;
    if (auto between = gate_.plain_message()) // Else a heartbeat, or CAF's greeting.
      deliver(*between, rest.substr(header_bytes, *size));
    rest.remove_prefix(header_bytes + *size);
  }
  if (std::exchange(received_, rest.size()) != rest.size())
    std::memmove(input_.data(), rest.data(), rest.size());
  if (received_ == 0 && input_.size() > lane_buffer_bytes_max)
    std::vector<char>{}.swap(input_);
}

void lane_socket::deliver(protocol::basp_gate::actors between, std::string_view payload) {
  auto& sender = senders_[between.from];
  if (!sender)
    sender = proxy_of(lane_.system(), there_->node(), between.from);
  auto& receiver = receivers_[between.to];
  if (!receiver)
    receiver = lane_.system().registry().get(between.to); // Null: it has stopped.
  if (receiver && !deliver_batch(lane_, {sender, receiver}, payload))
    fail("a message that is no batch");
}

void lane_socket::fail(const std::string& why) {
  close();
  broken_(why);
}

void lane_socket::close() {
  auto& links = direct_transport::of(lane_).own_links;
  if (auto found = links.find(there_->node()); found != links.end() && found->second == this)
    links.erase(found);
  sockets_.close(std::exchange(fd_, -1));
}

} // namespace crema
