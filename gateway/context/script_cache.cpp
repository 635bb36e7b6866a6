#include "gateway/context/script_cache.hpp"

#include <fmt/ranges.h>
#include <openssl/sha.h>

#include <algorithm>

namespace crema::gateway::resp {

namespace {

size_t cost_of_script(const std::string& text) { return text.size() + 256; }

} // namespace

std::string sha1_of(std::string_view script) {
  unsigned char digest[SHA_DIGEST_LENGTH];
  SHA1(reinterpret_cast<const unsigned char*>(script.data()), script.size(), digest);
  return fmt::format("{:02x}", fmt::join(digest, ""));
}

template <class Condition>
void script_cache::erase_if(Condition is_gone) {
  for (auto x = by_name_.begin(); x != by_name_.end();) {
    if (!is_gone(x->second)) {
      ++x;
      continue;
    }
    bytes_of_kind(x->second) -= cost_of_script(*x->second.text);
    by_text_.erase(*x->second.text);
    x = by_name_.erase(x);
  }
}

/// @returns whether the script has become a loaded one.
bool script_cache::insert(std::string_view script, uint64_t loaded_ms) {
  auto found = by_text_.find(script);
  auto& x = found != by_text_.end() ? *found->second : by_name_[sha1_of(script)];
  if (!x.text) {
    x.text = std::make_shared<const std::string>(script);
    by_text_.emplace(*x.text, &x);
  } else {
    bytes_of_kind(x) -= cost_of_script(*x.text);
  }
  auto is_new = x.loaded_ms == 0 && loaded_ms != 0;
  x.loaded_ms = std::max(x.loaded_ms, loaded_ms);
  x.used = ++uses_;
  auto& bytes = bytes_of_kind(x) += cost_of_script(*x.text);
  if (bytes <= bytes_max_)
    return is_new;
  std::map<uint64_t, size_t> by_use; // A quarter is evicted at once, so that this is rare.
  for (const auto& [name, other] : by_name_)
    if (&bytes_of_kind(other) == &bytes && &other != &x)
      by_use.emplace(other.used, cost_of_script(*other.text));
  uint64_t until = 0;
  auto left = bytes;
  for (auto other = by_use.begin(); other != by_use.end() && left > bytes_max_ / 4 * 3; ++other) {
    until = other->first;
    left -= other->second;
  }
  erase_if([&](const entry& other) { return &bytes_of_kind(other) == &bytes && other.used <= until; });
  return is_new;
}

void script_cache::add(std::string_view script) {
  std::lock_guard lock{mutex_};
  insert(script, 0);
}

std::optional<script_news> script_cache::load(std::string_view script, uint64_t now_ms) {
  std::lock_guard lock{mutex_};
  auto loaded_ms = std::max(now_ms, flushed_ms_ + 1);
  if (!insert(script, loaded_ms))
    return std::nullopt;
  return script_news{flushed_ms_, loaded_ms, by_text_.at(script)->text};
}

script_news script_cache::flush(uint64_t now_ms) {
  std::lock_guard lock{mutex_};
  flushed_ms_ = std::max(now_ms, flushed_ms_ + 1);
  erase_if([this](const entry& x) {
    flushed_ms_ = std::max(flushed_ms_, x.loaded_ms);
    return true;
  });
  return {flushed_ms_, 0, nullptr};
}

std::shared_ptr<const std::string> script_cache::find(const std::string& name) {
  std::lock_guard lock{mutex_};
  auto found = by_name_.find(name);
  if (found == by_name_.end())
    return nullptr;
  found->second.used = ++uses_;
  return found->second.text;
}

bool script_cache::learn(const script_news& news) {
  std::lock_guard lock{mutex_};
  auto flushes = news.flushed_ms > flushed_ms_;
  if (flushes) {
    flushed_ms_ = news.flushed_ms;
    erase_if([this](const entry& x) { return x.loaded_ms <= flushed_ms_; });
  }
  return (news.text && news.loaded_ms > flushed_ms_ && insert(*news.text, news.loaded_ms)) || flushes;
}

std::vector<script_news> script_cache::all() const {
  std::lock_guard lock{mutex_};
  std::vector<script_news> result;
  for (const auto& [name, x] : by_name_)
    if (x.loaded_ms != 0)
      result.push_back({flushed_ms_, x.loaded_ms, x.text});
  if (result.empty() && flushed_ms_ != 0)
    result.push_back({flushed_ms_, 0, nullptr});
  return result;
}

} // namespace crema::gateway::resp
