// What opening a database says: to whom it belongs, and what was lost.
#include "storage/rocksdb_store.hpp"
#include "tests/storage/store_contents.hpp"
#include "tests/storage/temporary_directory.hpp"

#include <gtest/gtest.h>

#include <csignal>
#include <filesystem>
#include <string>
#include <vector>

#include <fcntl.h>
#include <sys/wait.h>
#include <unistd.h>

namespace crema::storage::testing::rocksdb_open_test {

namespace {

namespace fs = std::filesystem;

void write_some(store& s) {
  auto batch = s.make_batch();
  batch->merge(here, "k", lww(1, std::string(1000, 'v')));
  ASSERT_TRUE(s.write(*batch).ok());
}

/// Another process that holds a lock on a file until it is gone.
class lock_holder {
public:
  explicit lock_holder(const std::string& file) {
    int ready[2];
    EXPECT_EQ(::pipe(ready), 0);
    pid_ = ::fork();
    if (pid_ == 0) {
      struct flock all{};
      all.l_type = F_WRLCK;
      auto held = ::fcntl(::open(file.c_str(), O_RDWR), F_SETLK, &all) == 0;
      if (::write(ready[1], held ? "y" : "n", 1) == 1)
        ::pause();
      ::_exit(1);
    }
    char answer = 'n';
    EXPECT_EQ(::read(ready[0], &answer, 1), 1);
    EXPECT_EQ(answer, 'y');
    ::close(ready[0]);
    ::close(ready[1]);
  }
  lock_holder(const lock_holder&) = delete;
  lock_holder& operator=(const lock_holder&) = delete;
  ~lock_holder() {
    ::kill(pid_, SIGKILL);
    ::waitpid(pid_, nullptr, 0);
  }

private:
  pid_t pid_;
};

class RocksdbOpen : public ::testing::Test {
protected:
  RocksdbOpen() {
    fs::create_directory(directory_ / "clock"); // Has "lock" in it.
    auto made = open_rocksdb(path_, {}, true);
    EXPECT_EQ(made.what.error, "");
    write_some(*made.opened);
  }
  temporary_directory directory_;
  std::string path_ = directory_ / "clock/db";
};

TEST_F(RocksdbOpen, SaysThatAnotherProcessUsesTheDatabase) {
  lock_holder other{path_ + "/LOCK"};
  auto refused = open_rocksdb(path_, {}, false);
  EXPECT_EQ(refused.opened, nullptr);
  EXPECT_NE(refused.what.error.find("used by another process"), std::string::npos) << refused.what.error;
}

TEST_F(RocksdbOpen, BlamesNoOtherProcessForAPathWithTheWordLock) {
  fs::remove(path_ + "/LOCK");
  fs::create_directory(path_ + "/LOCK");
  auto refused = open_rocksdb(path_, {}, false);
  EXPECT_EQ(refused.opened, nullptr);
  EXPECT_EQ(refused.what.error.find("another process"), std::string::npos) << refused.what.error;
  EXPECT_NE(refused.what.error.find("LOCK"), std::string::npos) << refused.what.error;
}

TEST_F(RocksdbOpen, TellsTheOwnerOfTheLogWhatACrashHasCost) {
  rocksdb_options options;
  auto crashed = directory_ / "crashed";
  {
    auto running = open_rocksdb(path_, options, false);
    ASSERT_NE(running.opened, nullptr) << running.what.error;
    write_some(*running.opened);
    write_some(*running.opened);
    fs::copy(path_, crashed, fs::copy_options::recursive);
  }
  fs::path newest; // Log: the others were synced when the database was opened.
  for (const auto& file : fs::directory_iterator{crashed})
    if (file.path().extension() == ".log" && file.path() > newest)
      newest = file.path();
  fs::resize_file(newest, fs::file_size(newest) - 1);
  std::vector<std::string> warnings;
  options.warn = [&](const std::string& what) { warnings.push_back(what); };
  auto opened = open_rocksdb(crashed, options, false);
  ASSERT_NE(opened.opened, nullptr) << opened.what.error;
  ASSERT_EQ(warnings.size(), 1U);
  EXPECT_NE(warnings[0].find("the crash were incomplete"), std::string::npos) << warnings[0];
}

} // namespace

} // namespace crema::storage::testing::rocksdb_open_test
