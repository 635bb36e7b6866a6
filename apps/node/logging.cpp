#include "apps/node/logging.hpp"

#include "base/repeat_filter.hpp"
#include "config/json_text.hpp"

#include <nlohmann/json.hpp>
#include <spdlog/details/file_helper.h>
#include <spdlog/pattern_formatter.h>
#include <spdlog/sinks/base_sink.h>
#include <spdlog/sinks/dist_sink.h>
#include <spdlog/sinks/stdout_color_sinks.h>

#include <fstream>

#include <sys/stat.h>

namespace crema {

namespace {

/// %J: the message as a JSON string, quotes included.
class json_message final : public spdlog::custom_flag_formatter {
public:
  void format(const spdlog::details::log_msg& msg, const std::tm&, spdlog::memory_buf_t& dest) override {
    auto text = json_text(nlohmann::json(std::string{msg.payload.data(), msg.payload.size()}));
    dest.append(text.data(), text.data() + text.size());
  }
  std::unique_ptr<custom_flag_formatter> clone() const override { return std::make_unique<json_message>(); }
};

/// Writes to the file that has the name now, as Redis does, so a log can be rotated without a signal.
class rotatable_sink final : public spdlog::sinks::base_sink<std::mutex> {
public:
  explicit rotatable_sink(std::string path) : path_(std::move(path)) { open(); }

protected:
  void sink_it_(const spdlog::details::log_msg& msg) override {
    // The old file stays in use while the new one cannot be opened.
    if (identity() != opened_ && std::ofstream{path_, std::ios::app})
      open();
    spdlog::memory_buf_t line;
    formatter_->format(msg, line);
    file_.write(line);
  }
  void flush_() override { file_.flush(); }

private:
  std::pair<dev_t, ino_t> identity() const {
    struct stat found{};
    return ::stat(path_.c_str(), &found) == 0 ? std::pair{found.st_dev, found.st_ino} : std::pair<dev_t, ino_t>{};
  }

  void open() {
    file_.open(path_);
    opened_ = identity();
  }

  const std::string path_;
  spdlog::details::file_helper file_;
  std::pair<dev_t, ino_t> opened_;
};

/// Thins out repeated warnings and errors.
class thinning_sink final : public spdlog::sinks::dist_sink_mt {
public:
  explicit thinning_sink(spdlog::sink_ptr sink) { add_sink(std::move(sink)); }

protected:
  void sink_it_(const spdlog::details::log_msg& msg) override {
    if (msg.level < spdlog::level::warn)
      return dist_sink::sink_it_(msg);
    std::string text{msg.payload.data(), msg.payload.size()};
    auto left_out = repeats_.pass(text, std::chrono::steady_clock::now().time_since_epoch());
    if (!left_out)
      return;
    if (*left_out > 0)
      text += fmt::format(" ({} times since it was last logged)", *left_out + 1);
    auto counted = msg;
    counted.payload = text;
    dist_sink::sink_it_(counted);
  }

private:
  repeat_filter repeats_;
};

} // namespace

std::shared_ptr<spdlog::logger> make_log(const config::cluster_config& config, const std::string& node,
                                         std::string& error) {
  spdlog::sink_ptr sink;
  try {
    if (config.logging.file)
      sink = std::make_shared<rotatable_sink>(*config.logging.file);
    else
      sink = std::make_shared<spdlog::sinks::stderr_color_sink_mt>();
  } catch (const spdlog::spdlog_ex& e) {
    error = e.what();
    return nullptr;
  }
  auto log = std::make_shared<spdlog::logger>(node, std::make_shared<thinning_sink>(std::move(sink)));
  auto formatter = std::make_unique<spdlog::pattern_formatter>();
  formatter->add_flag<json_message>('J');
  formatter->set_pattern(config.logging.format == "json"
                             ? R"({"time":"%Y-%m-%dT%H:%M:%S.%e%z","level":"%l","node":"%n","message":%J})"
                             : "%Y-%m-%d %H:%M:%S.%e %^%-5l%$ %n: %v");
  log->set_formatter(std::move(formatter));
  log->flush_on(spdlog::level::info);
  set_log_level(*log, config.logging.level);
  return log;
}

bool set_log_level(spdlog::logger& log, const std::string& level) {
  for (auto name : {"trace", "debug", "info", "warn", "error", "off"}) {
    if (level == name) {
      log.set_level(spdlog::level::from_str(level));
      return true;
    }
  }
  return false;
}

std::string log_level(const spdlog::logger& log) {
  auto name = spdlog::level::to_string_view(log.level());
  std::string text{name.data(), name.size()};
  return text == "warning" ? "warn" : text;
}

} // namespace crema
