#include "actors/replica/long_turn.hpp"

#include <pthread.h>

namespace crema {

void long_turn::begin(job work, const answer_fn& answer) {
  if (!may_begin())
    return work(answer);
  if (!thread_) {
    thread_.emplace(now_);
    thread_->start([] { pthread_setname_np(pthread_self(), "crema-turn"); });
  }
  has_begun_ = true;
  auto has_ended = thread_->start([this, run = std::move(work)] {
    sliced_thread::meter slices;
    pause_scope pauses{slices};
    run([this](size_t source, replica_answer a) { answers_.emplace_back(source, std::move(a)); });
  });
  on_slice(has_ended, answer);
}

void long_turn::go_on(const answer_fn& answer) {
  commit_.set_between_slices(false);
  on_slice(thread_->resume(), answer);
}

void long_turn::on_slice(bool has_ended, const answer_fn& answer) {
  has_begun_ = !has_ended;
  commit_.set_between_slices(!has_ended);
  for (auto& [source, a] : std::exchange(answers_, {}))
    answer(source, std::move(a));
}

} // namespace crema
