#include "apps/backup/extra_keys.hpp"

#include "apps/transfer/bucket_scan.hpp"
#include "apps/transfer/interrupt.hpp"

#include <algorithm>

namespace crema::cli {

namespace {

using take_key = std::function<result<void>(std::string&& key)>;

result<void> list_all_keys(pipeline& nodes, const bucket_facts& bucket, const take_key& take) {
  bucket_scan scan{nodes, bucket};
  do {
    CREMA_TRY(auto keys, scan.next());
    if (auto gap = scan.covered().gap; !gap.empty())
      return fail("its keys cannot be listed: " + gap);
    for (auto& key : keys)
      CREMA_CHECK(take(std::move(key)));
  } while (scan.cursor() != "0");
  return {};
}

/// The bucket may list its keys in another order than the backup, so the backup's keys are held as hashes. A collision
/// can only spare a key. A large backup takes several rounds, each for a share of the hashes.
result<void> for_extra_keys(pipeline& nodes, const std::string& bucket, const saved_key_list& saved,
                            const take_key& take) {
  constexpr uint64_t hashes_per_round = 8'000'000; // 64 MB
  const auto* facts = nodes.find_bucket(bucket);
  if (facts == nullptr || !nodes.select(bucket))
    return fail(facts == nullptr ? "the node does not know it" : nodes.why());
  const std::hash<std::string> hash_of;
  auto rounds = saved.count / hashes_per_round + 1;
  for (uint64_t round = 0; round < rounds; ++round) {
    std::vector<size_t> hashes;
    hashes.reserve(saved.count / rounds + saved.count / rounds / 100);
    auto keys = saved.open();
    while (auto x = interrupted() ? std::nullopt : keys.next())
      if (auto hash = hash_of(x->key); hash % rounds == round)
        hashes.push_back(hash);
    if (interrupted() || !keys.error().empty())
      return fail(interrupted() ? "interrupted" : keys.error());
    std::sort(hashes.begin(), hashes.end());
    CREMA_CHECK(list_all_keys(nodes, *facts, [&](std::string&& key) {
      auto hash = hash_of(key);
      auto is_extra = hash % rounds == round && !std::binary_search(hashes.begin(), hashes.end(), hash);
      return is_extra ? take(std::move(key)) : result<void>{};
    }));
  }
  return {};
}

} // namespace

result<uint64_t> count_extra_keys(pipeline& nodes, const std::string& bucket, const saved_key_list& saved) {
  uint64_t count = 0;
  CREMA_CHECK(for_extra_keys(nodes, bucket, saved, [&count](std::string&& /*key*/) {
    ++count;
    return result<void>{};
  }));
  return count;
}

result<void> remove_extra_keys(pipeline& nodes, const std::string& bucket, const saved_key_list& saved,
                               uint64_t& removed) {
  auto refusal = std::make_shared<std::string>(); // Requests can outlive a failed call.
  auto answered = [refusal, &removed](const std::vector<resp_reply>& replies) {
    if (replies.front().is_error())
      *refusal = without_code(replies.front().text);
    removed += replies.front().integer > 0 ? 1 : 0;
  };
  CREMA_CHECK(for_extra_keys(nodes, bucket, saved, [&](std::string&& key) {
    return nodes.send({{command_words{"DEL", std::move(key)}}, answered}) ? result<void>{} : fail(nodes.why());
  }));
  if (!nodes.finish())
    return fail(nodes.why());
  return refusal->empty() ? result<void>{} : fail("a key cannot be removed: " + *refusal);
}

} // namespace crema::cli
