#include "apps/node/file_keeper.hpp"

#include "storage/files.hpp"

#include <spdlog/logger.h>

#include <utility>

namespace crema {

file_keeper::file_keeper(std::string path, content kept, spdlog::logger& log)
    : path_(std::move(path)), kept_(std::move(kept)), log_(log) {
  auto stored = storage::read_file(path_);
  if (!stored.what.ok())
    log_.warn("{}, so earlier {} are forgotten", stored.what.error, kept_.name);
  if (auto read = stored.bytes ? kept_.load(*stored.bytes) : result<void>{}; !read)
    log_.warn("{}: {}, so earlier {} are forgotten", path_, read.error().text, kept_.name);
}

file_keeper::~file_keeper() {
  ending_.set_value();
  writer_.stop();
  if (is_due_ || has_failed_)
    save();
}

void file_keeper::note_change() {
  if (!is_due_.exchange(true)) // So at most one job waits, and the thread refuses none.
    writer_.later([this] {
      save();
      has_ended_.wait_for(std::chrono::milliseconds{200}); // A flood of changes must not keep the disk busy.
    });
}

void file_keeper::save() {
  is_due_ = false;
  auto written = storage::write_file_atomically(path_, kept_.bytes());
  if (!std::exchange(has_failed_, !written.ok()) && has_failed_)
    log_.warn("{}, so a restart may forget the newest {}", written.error, kept_.name);
}

} // namespace crema
