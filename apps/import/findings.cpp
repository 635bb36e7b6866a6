#include "apps/import/findings.hpp"

#include "config/json_reader.hpp"

#include <iostream>

#include <unistd.h>

namespace crema::cli::importer {

namespace {

std::string line_eraser() { return ::isatty(STDERR_FILENO) != 0 ? "\r\033[K" : ""; }

std::function<void(const std::string&)>& remark_sink() {
  static std::function<void(const std::string&)> sink = [](const std::string& line) {
    std::cerr << line_eraser() + line + "\n";
  };
  return sink;
}

} // namespace

void remark(const std::string& line) { remark_sink()(line); }

void send_remarks_to(std::function<void(const std::string&)> sink) { remark_sink() = std::move(sink); }

void announce(const std::string& line) {
  std::cerr << line_eraser();
  std::cout << line << "\n" << std::flush;
}

void findings::add(const std::string& line) {
  if (count_ <= shown_max)
    remark(count_ < shown_max ? line : "further ones are only counted");
  ++count_;
}

std::string name_of_key(uint64_t db, const std::string& key) {
  return "db " + std::to_string(db) + ", key " + config::quoted(key);
}

} // namespace crema::cli::importer
