// Work of a replica that takes long: it is done on another thread, and between flushes.
#include "actors/replica/replica_state.hpp"

namespace crema {

namespace {

void want_background(replica_self self) {
  auto& st = self->state;
  if (st.background_due || st.background.empty())
    return;
  st.background_due = true;
  self->send(self, background_turn{});
}

} // namespace

void add_elsewhere(replica_self self, std::function<void()> job) {
  self->state.elsewhere.push_back(std::move(job));
  if (self->state.elsewhere.size() == 1)
    self->send(self, elsewhere_turn{});
  self->stay_away(true);
}

/// At once, unless others on the lane wait for what is done here.
void do_elsewhere(replica_self self, std::function<void()> job) {
  self->on_loop() ? add_elsewhere(self, std::move(job)) : job();
}

void release_held_back(replica_self self) {
  auto& st = self->state;
  while (!st.held_back.empty() && st.held_back.front()())
    st.held_back.pop_front();
  want_flush(self);
}

/// The slice runs behind the reads that are in the mailbox.
void want_slice(replica_self self) {
  if (std::exchange(self->state.slice_due, true))
    return;
  add_elsewhere(self, [self] {
    auto& st = self->state;
    st.slice_due = false;
    st.work->next_slice(answers(self));
    while (!st.work->is_between_slices() && !st.after_slices.empty()) {
      auto event = std::move(st.after_slices.front());
      st.after_slices.pop_front();
      event();
    }
    release_held_back(self);
  });
}

void outside_slices(replica_self self, std::function<void()> event) {
  self->state.work->is_between_slices() ? self->state.after_slices.push_back(std::move(event)) : event();
}

/// Not on the loop: a flush leads back there only when nothing is left to be done here.
void on_elsewhere_turn(replica_self self) {
  for (auto& job : std::exchange(self->state.elsewhere, {}))
    job();
  want_flush(self);
}

/// Behind what is in the mailbox now, and behind all that was deferred before.
void defer(replica_self self, std::function<void()> job) {
  self->state.background.push_back(std::move(job));
  want_background(self);
}

/// One job, and a flush before the next.
void on_background_turn(replica_self self) {
  auto turn = [self] {
    auto& st = self->state;
    st.background_due = false;
    if (st.background.empty())
      return; // It stops.
    auto job = std::move(st.background.front());
    st.background.pop_front();
    job(); // It may have written, or left something for the next flush.
    want_flush(self);
    want_background(self);
  };
  do_elsewhere(self, [self, turn] { in_turn(self, turn); });
}

} // namespace crema
