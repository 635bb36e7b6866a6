#include "apps/backup/target/s3_lock.hpp"

#include "apps/backup/target/s3_text.hpp"
#include "apps/transfer/interrupt.hpp"
#include "base/text.hpp"
#include "base/whole_number.hpp"
#include "storage/files.hpp"

#include <fmt/format.h>

#include <cerrno>
#include <csignal>
#include <random>

#include <sys/stat.h>
#include <unistd.h>

namespace crema::cli {

namespace {

constexpr const char* locks_folder = "locks";
/// Every release has to use the same lease. The holder relies on a part of it, which leaves time for its last request.
constexpr std::chrono::seconds lock_lease{30}, lock_safe_time{20}, lock_renewal_interval{4};

/// Counts the time in which the machine was suspended, too.
std::chrono::seconds time_since_boot() {
  timespec now{};
  ::clock_gettime(CLOCK_BOOTTIME, &now);
  return std::chrono::seconds{now.tv_sec};
}

/// Processes with the same id see each other's pids. Empty: unknown.
std::string machine_id() {
  auto boot = storage::read_file("/proc/sys/kernel/random/boot_id").bytes;
  struct stat pids{};
  if (!boot || ::stat("/proc/self/ns/pid", &pids) != 0)
    return "";
  return fmt::format("{:016x}", std::hash<std::string>{}(*boot + std::to_string(pids.st_ino)));
}

bool has_ended_here(const std::string& lock_name) {
  auto parts = split(lock_name, '-');
  auto pid = parts.size() == 5 ? protocol::parse_whole<pid_t>(parts[2]).value_or(0) : 0;
  return pid > 0 && !parts[1].empty() && parts[1] == machine_id() && ::kill(pid, 0) != 0 && errno == ESRCH;
}

bool is_renewal(const std::string& lock_name) {
  return protocol::parse_whole<uint64_t>(split(lock_name, '-').back()) > 0;
}

const char* prefix_of(s3_lock::kind x) {
  return x == s3_lock::kind::read ? "read-" : x == s3_lock::kind::write ? "write-" : "prune-";
}

std::string lock_path(const std::string& name) { return std::string{locks_folder} + "/" + name; }

} // namespace

s3_lock::s3_lock(s3_client& client, kind what)
    : client_(client), renewer_(client.settings(), std::chrono::seconds{5}), kind_(what) {}

s3_lock::~s3_lock() {
  renewer_.cancel();
  renewals_.stop();
  if (holder_.empty())
    return;
  // A renewal that was cut off may have left a second object. What cannot be removed expires.
  for (const auto& x : client_.list(locks_folder).value_or(std::vector<s3_entry>{}))
    if (x.name.starts_with(holder_) && !client_.remove(lock_path(x.name)))
      break;
}

/// The zeros keep the names in order, so that a listing during a renewal finds at least one of them.
std::string s3_lock::own_name(uint64_t renewal) const { return fmt::format("{}{:08}", holder_, renewal); }

bool s3_lock::conflicts_with(const std::string& name) const {
  auto rival = kind_ == kind::read ? kind::prune : kind_ == kind::prune ? kind::read : kind::write;
  return !name.starts_with(holder_) && name.starts_with(prefix_of(rival));
}

result<bool> s3_lock::acquire() {
  std::random_device random;
  std::optional<std::vector<std::string>> first_rivals;
  for (auto deadline = time_since_boot() + 2 * lock_lease; time_since_boot() < deadline && !interrupted();) {
    // Each try has a name of its own, which a delayed removal of an earlier try cannot hit.
    holder_ = fmt::format("{}{}-{}-{:08x}{:08x}-", prefix_of(kind_), machine_id(), ::getpid(), random(), random());
    safe_until_ = time_since_boot() + lock_safe_time;
    if (auto put = client_.send({"PUT", lock_path(own_name(0))}); !put)
      return kind_ == kind::read ? result<bool>{true} : unexpected{put.error()};
    CREMA_TRY(auto rivals, find_rivals());
    if (rivals.empty()) {
      renewals_.start("crema-lock", lock_renewal_interval, lock_renewal_interval, [this] {
        std::lock_guard lock{mutex_};
        return renew() || !is_lost_; // check() reports a failure that lasts.
      });
      return true;
    }
    CREMA_CHECK(client_.remove(lock_path(own_name(0))));
    if (!first_rivals)
      first_rivals = rivals;
    if (kind_ != kind::read &&
        any_of(rivals, [&first_rivals](const auto& x) { return is_renewal(x) && !contains(*first_rivals, x); }))
      break;
    std::this_thread::sleep_for(std::chrono::milliseconds{200 + random() % 800});
  }
  return false;
}

result<std::vector<std::string>> s3_lock::find_rivals() {
  CREMA_TRY(auto locks, client_.list(locks_folder));
  auto own = std::find_if(locks.begin(), locks.end(), [this](const auto& x) { return x.name == own_name(0); });
  auto now = own != locks.end() ? seconds_of_timestamp(own->modified) : std::nullopt;
  if (!now && kind_ != kind::read)
    return fail(client_.settings().url_of("") +
                " cannot be locked: the server does not list an object that it has just stored");
  std::vector<std::string> rivals;
  for (const auto& x : locks) {
    if (x.name.starts_with(holder_))
      continue;
    auto modified = seconds_of_timestamp(x.modified);
    auto is_stale = (now && modified && *now - *modified > lock_lease.count()) || has_ended_here(x.name);
    if (is_stale && (conflicts_with(x.name) || kind_ == kind::write))
      CREMA_CHECK(client_.remove(lock_path(x.name)));
    if (!is_stale && conflicts_with(x.name))
      rivals.push_back(x.name);
    has_seen_writer_ = has_seen_writer_ || (!is_stale && x.name.starts_with(prefix_of(kind::write)));
  }
  return rivals;
}

result<void> s3_lock::renew() {
  auto lost = fail(client_.settings().url_of("") + ": another backup or restore has taken over the lock of this run");
  if (is_lost_)
    return lost;
  auto begun = time_since_boot();
  auto former = own_name(renewal_);
  CREMA_CHECK(renewer_.send({"PUT", lock_path(own_name(renewal_ + 1))}));
  CREMA_TRY(auto locks, renewer_.list(locks_folder));
  // Within the lease, a rival has seen this lock and will withdraw. After it, a rival may be about to remove the lock.
  auto has_lapsed = time_since_boot() >= safe_until_.load();
  is_lost_ = none_of(locks, [&former](const auto& x) { return x.name == former; }) ||
             (has_lapsed && any_of(locks, [this](const auto& x) { return conflicts_with(x.name); }));
  safe_until_ = is_lost_ ? std::chrono::seconds{0} : begun + lock_safe_time;
  if (is_lost_)
    return lost;
  ++renewal_;
  return renewer_.remove(lock_path(former));
}

result<void> s3_lock::check() {
  auto is_safe = [this] { return time_since_boot() < safe_until_.load(); };
  if (is_safe())
    return {};
  std::lock_guard lock{mutex_};
  // The first renewal may take longer than it is good for, if the server comes back during it.
  for (auto tries = 0; tries < 2 && !is_safe(); ++tries)
    if (auto renewed = renew(); !renewed && !is_safe())
      return renewed;
  return is_safe() ? result<void>{}
                   : fail(client_.settings().url_of("") + ": the server is too slow to renew the lock");
}

} // namespace crema::cli
