// libFuzzer: no bytes on an HTTP connection crash or hang the gateway, and whatever it answers is HTTP. The requests
// pass through the real server and router, on a loopback port, to a backend in memory.
#include "gateway/gateway.hpp"
#include "tests/gateway/dialogue.hpp"
#include "tests/gateway/memory_backend.hpp"
#include "tests/gateway/test_client.hpp"

#include <csignal>
#include <cstdlib>

namespace crema::gateway::http_fuzz {
namespace {

options with_all_modes() {
  auto opts = resp::test_options();
  for (const auto& [name, mode] :
       {std::pair{"feed", protocol::bucket_mode::causal}, {"shop", protocol::bucket_mode::strong}}) {
    config::bucket_config bucket;
    bucket.name = name;
    bucket.mode = mode;
    bucket.id = bucket.db = static_cast<bucket_id>(opts.cluster_now.buckets.size());
    opts.cluster_now.buckets.push_back(bucket);
  }
  return opts;
}

struct node {
  node() {
    sigset_t alarm; // libFuzzer's timer would interrupt the waits of test_client, which has a time limit of its own.
    sigemptyset(&alarm);
    sigaddset(&alarm, SIGALRM);
    pthread_sigmask(SIG_BLOCK, &alarm, nullptr);
    if (server.start())
      std::abort();
  }
  memory_backend backend;
  gateway server{with_all_modes(), backend};
};

/// test_client throws if the server neither answers nor closes the connection, which ends the run.
void exchange(std::string_view bytes) {
  static auto& running = *new node; // Never destroyed: OpenSSL would clean up before its threads end.
  test_client client{running.server.http_port()};
  if (client.try_send(bytes) < 0)
    std::abort();
  client.finish_sending();
  auto answer = client.receive_all();
  auto is_resp_hint = answer.starts_with("-ERR this port speaks HTTP");
  if (!answer.empty() && !answer.starts_with("HTTP/1.") && !is_resp_hint)
    std::abort();
}

} // namespace
} // namespace crema::gateway::http_fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  crema::gateway::http_fuzz::exchange({reinterpret_cast<const char*>(data), size});
  return 0;
}
