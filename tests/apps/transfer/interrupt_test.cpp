#include "apps/transfer/interrupt.hpp"

#include <gtest/gtest.h>

#include <csignal>
#include <cstdlib>

namespace crema::cli::interrupt_test {
namespace {

// Signal handlers belong to the process, so each test runs in a child.

[[noreturn]] void exit_with_notice_of(int signal) {
  watch_for_interrupts();
  std::raise(signal);
  auto noticed = interrupted();
  forget_interrupt();
  std::_Exit(interrupted() ? 2 : noticed ? 1 : 0);
}

void interrupt_twice() {
  watch_for_interrupts();
  std::raise(SIGINT);
  std::raise(SIGINT);
}

TEST(InterruptDeathTest, IsNoticedUntilItIsForgotten) {
  EXPECT_EXIT(exit_with_notice_of(SIGINT), testing::ExitedWithCode(1), "");
  EXPECT_EXIT(exit_with_notice_of(SIGTERM), testing::ExitedWithCode(1), "");
}

TEST(InterruptDeathTest, IgnoresAClosedPipe) {
  EXPECT_EXIT(exit_with_notice_of(SIGPIPE), testing::ExitedWithCode(0), "");
}

TEST(InterruptDeathTest, EndsTheProcessTheSecondTime) {
  EXPECT_EXIT(interrupt_twice(), testing::KilledBySignal(SIGINT), "");
}

} // namespace
} // namespace crema::cli::interrupt_test
