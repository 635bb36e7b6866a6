// Disks that fill and are freed again: one of them, several, or all at nearly the same time, as equal disks do.
#include "apps/simulation/faults/full_disks.hpp"

#include "apps/simulation/faults/fault_kinds.hpp"
#include "protocol/modes/strong/blocking/blocked_clients.hpp"

namespace crema::simulation {

namespace {

using protocol::disk_level;

class space_fault final : public fault {
public:
  using fault::fault;

  void begin() override { stall_removal(150); }
  void strike() override {
    auto level = static_cast<disk_level>(s_.random.below(5) == 0 ? s_.random.below(2) : s_.random.between(2, 3));
    if (!s_.random.one_in(3))
      return s_.w.set_disk_level(s_.any(), level);
    for (size_t n = 0; n < s_.w.nodes(); ++n)
      set_soon(n, level);
  }
  void soothe() override {
    for (size_t n = 0; n < s_.w.nodes(); ++n)
      if (!s_.random.one_in(5))
        set_soon(n, disk_level::ample);
  }
  void end() override {
    for (size_t n = 0; n < s_.w.nodes(); ++n)
      s_.w.set_disk_level(n, disk_level::ample);
  }

private:
  /// Keeps one disk exhausted after a node has died for good, so that its removal has to expel it.
  void stall_removal(int ticks_left) {
    if (s_.dead)
      s_.w.set_disk_level(*s_.dead == 0 ? 1 : 0, --ticks_left > 0 ? disk_level::exhausted : disk_level::ample);
    if (ticks_left > 0)
      s_.after_unless_over(std::chrono::milliseconds{100}, [this, ticks_left] { stall_removal(ticks_left); });
  }

  void set_soon(size_t n, disk_level level) {
    s_.after_unless_over(std::chrono::milliseconds{s_.random.below(2000)},
                         [this, n, level] { s_.w.set_disk_level(n, level); });
  }
};

bool adds_data(const client_request& request) {
  if (request.what != client_request::kind::run)
    return request.what == client_request::kind::put;
  auto asked = protocol::strong::decode_request(request.value).value();
  auto adds = [](const commands::arguments& x) {
    const auto* command = commands::data_commands().find_for(x);
    return command != nullptr && command->adds_data();
  };
  return !is_put_back(asked) && any_of(asked.commands, adds);
}

/// A transaction whose watched key has changed replies nil.
bool has_run(client_request::kind what, const client_reply& reply) {
  if (reply.status != errc::ok || what != client_request::kind::run)
    return reply.status == errc::ok;
  auto said = protocol::strong::decode_reply(reply.values.at(0).value).value().what;
  return said != commands::reply::kind::error && said != commands::reply::kind::nil;
}

} // namespace

std::unique_ptr<fault> make_space_fault(fault_scene& scene) { return std::make_unique<space_fault>(scene); }

world::reply_fn with_reserve_check(world& w, const client_request& request, world::reply_fn done) {
  auto since = w.all_exhausted_since();
  if (!since || !adds_data(request))
    return done;
  return [&w, since, what = request.what, key = request.key, done = std::move(done)](const client_reply& reply) {
    if (w.all_exhausted_since() == since && has_run(what, reply))
      w.report({"the reserve is kept", "a write of " + key + " has succeeded while all disks were exhausted", w.now()});
    done(reply);
  };
}

} // namespace crema::simulation
