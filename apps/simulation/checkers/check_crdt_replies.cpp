#include "apps/simulation/checkers/collection_model.hpp"
#include "apps/simulation/checkers/crdt_oracle.hpp"
#include "apps/simulation/checkers/crdt_promises.hpp"
#include "base/text.hpp"
#include "base/whole_number.hpp"
#include "commands/collections/plain_collection.hpp"
#include "protocol/convergent/read.hpp"
#include "protocol/modes/strong/request.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace crema::simulation {

namespace {

/// As much of a key as the read has asked for.
std::string selected_text(const client_request& read, const std::string& type, const crdt_content& x, uint64_t size) {
  namespace convergent = protocol::convergent;
  auto encoded = read.sizes_only ? convergent::select_metadata() : read.value;
  auto wanted = convergent::selection::decode(encoded).value_or(convergent::selection{});
  crdt_values selected;
  for (const auto& [slot, value] : x.members)
    if (encoded.empty() || !wanted.query.empty() ||
        (type == "string" ? wanted.with_string
                          : std::binary_search(wanted.members.begin(), wanted.members.end(), slot.second)))
      selected[slot] = value;
  return type.empty() ? "nothing"
                      : fmt::format("{} {} of {} until {}", type, show_values(selected),
                                    wanted.with_size ? size : selected.size(), x.deadline);
}

std::string text_of_read(const operation& op) {
  if (op.values.empty())
    return "nothing";
  const auto& told = op.values.front();
  std::string type{type_name(static_cast<commands::value_type>(told.type))};
  auto all = type == "string" ? commands::plain_collection{{{"", told.value}}}
                              : commands::plain_collection::decode(told.value);
  crdt_content content{{}, static_cast<int64_t>(told.expires_at)};
  for (const auto& x : all.members)
    content.members[{type, std::string{x.name}}] = crdt_number(type, x.value);
  return selected_text(op.request, type, content, all.size());
}

std::string text_of_reply(const operation& op) {
  if (op.request.what == client_request::kind::remove)
    return op.existed ? "1" : "0";
  return op.values.empty()
             ? "OK"
             : flat_text(protocol::strong::decode_reply(op.values.front().value).value_or(commands::reply{}));
}

class crdt_reply_check {
public:
  crdt_reply_check(const evidence& e, const key_model& k, const operation& op)
      : e_(e), k_(k), op_(op), context_(op.context) {
    context_.remove(op.written);
  }

  std::optional<violation> check_context() const {
    for (const auto& w : k_.writes) {
      if (has_effect(e_, w, context_, op_.completed))
        continue;
      if (w.operation != history::none && must_see(e_, k_, e_.operations[w.operation], op_) && !may_be_in_digest(w))
        return found(op_.must_succeed ? "no acknowledged write lost" : "quorum reads see acknowledged writes",
                     "it has missed that " + describe(e_.operations[w.operation], e_.cluster));
      if (const auto* effect = shown_effect_of(w))
        return found("no effect without its cause",
                     fmt::format("it has read {} without {}", name_of(*effect, e_), name_of(w, e_)));
    }
    return std::nullopt;
  }

  std::optional<violation> check_content() const {
    auto state = state_of_dots(e_, k_, context_, op_.completed);
    auto sets_expiry = [](const write_record& w) { return w.delta->expiry().time != 0; };
    if (op_.has_wider_context && (!state.runs.empty() || any_of(k_.writes, sets_expiry)))
      return std::nullopt;
    std::optional<violation> closest;
    auto fits = [&](const crdt_view& view) {
      auto fault = check_view(state, view);
      if (fault && (!closest || fault->checker == wrong_delta))
        closest = fault;
      return !fault;
    };
    auto has_view = [&] { return has_fitting_view(state, e_, op_, fits); };
    return has_view() || (drop_overtaken_runs(state) && has_view()) ? std::nullopt : closest;
  }

private:
  static constexpr const char* wrong_delta = "deltas follow the oracle";

  /// A read that has met a write may also show the resets that this write had seen, even if it has not met those.
  /// @returns true if there are such resets.
  bool drop_overtaken_runs(crdt_state& state) const {
    auto before = state.runs.size();
    std::erase_if(state.runs, [this](const auto& x) {
      auto is_seen_reset = [&](const write_record& reset) {
        const auto* run = find_value(reset.delta->runs, x.first);
        return run != nullptr && run->reset >= x.second.last && any_of(k_.writes, [&](const write_record& w) {
                 return has_effect(e_, w, context_, op_.completed) && w.delta->removes({x.first.first, reset.id});
               });
      };
      return x.second.is_live() && any_of(k_.writes, is_seen_reset);
    });
    return state.runs.size() < before;
  }

  /// An owner that answers a read with an equal digest adds nothing to the context. It may have further writes, but
  /// only those that leave the state as it is.
  bool may_be_in_digest(const write_record& w) const {
    auto state = state_of_dots(e_, k_, context_, op_.completed);
    auto is_undone = [this](const crdt_state::item& name, uint64_t increment) {
      return any_of(k_.writes, [&](const write_record& x) {
        auto run = x.delta->runs.find(name);
        return x.at <= op_.completed &&
               (increment == 0 ? x.delta->removes(name) : run != x.delta->runs.end() && run->second.reset >= increment);
      });
    };
    auto is_idle = op_.is_read() && !op_.must_succeed;
    for (const auto& [name, x] : state.cells)
      is_idle = is_idle && !w.delta->removes(name);
    for (const auto& [name, x] : w.delta->cells)
      is_idle = is_idle && is_undone(name, 0);
    for (const auto& [name, x] : w.delta->runs) {
      const auto& read = state.runs[name];
      is_idle = is_idle && (read.is_live() ? read.last >= x.last && read.reset >= x.reset : is_undone(name, x.last));
    }
    return is_idle;
  }

  const write_record* shown_effect_of(const write_record& cause) const {
    if (!e_.bucket(k_.bucket).has_sessions() || cause.at > op_.completed || context_.contains(cause.id))
      return nullptr;
    for (const auto& w : k_.writes)
      if (w.operation != history::none && has_effect(e_, w, context_, op_.completed) &&
          has_effect(e_, cause, e_.operations[w.operation].context, w.at))
        return &w;
    return nullptr;
  }

  std::optional<violation> check_view(const crdt_state& state, const crdt_view& view) const {
    const auto& content = view.content();
    auto is_value = op_.is_read() && (op_.values.empty() || !op_.values.front().is_reply);
    auto effect = is_value ? std::nullopt : std::optional{crdt_effect{op_.request, content}};
    auto told = effect ? text_of_reply(op_) : text_of_read(op_);
    auto wanted = effect ? effect->reply : selected_text(op_.request, content.type(), content, content.members.size());
    if (told != wanted && !(effect && counts_concurrent_increments(state, content, *effect, told)))
      return found("replies follow the oracle",
                   fmt::format("it got {} and not {}, from ({})", told, wanted, state.text()));
    if (auto fault = effect && !op_.is_read() ? fault_of_delta(e_, k_, {op_, context_, state, view}, *effect) : "";
        !fault.empty() && !is_expired_set(state, view))
      return found(wrong_delta, fmt::format("{}, after reading ({})", fault, state.text()));
    return std::nullopt;
  }

  /// The reply to an increment may also count increments that its read has missed. So may the reads in its transaction.
  bool counts_concurrent_increments(const crdt_state& state, crdt_content content, const crdt_effect& effect,
                                    const std::string& told) const {
    auto words = split(told, ' '), planned = split(effect.reply, ' ');
    if (effect.added.size() != 1 || words.size() <= effect.count_at.value())
      return false;
    auto shown = protocol::to_integer(words[*effect.count_at]), read = protocol::to_integer(planned[*effect.count_at]);
    const auto& [slot, amount] = *effect.added.begin();
    if (!shown || !read || !may_be_missed(state, slot, amount, *shown - *read))
      return false;
    planned[*effect.count_at] = words[*effect.count_at];
    content.members[slot] += *shown - *read;
    return words == planned || told == crdt_effect{op_.request, content}.reply;
  }

  /// True if later totals of the slot's runs add up to `more`, or if there are too many combinations.
  bool may_be_missed(const crdt_state& state, const crdt_slot& slot, int64_t own_amount, int64_t more) const {
    constexpr size_t sums_max = 4096;
    std::map<crdt_state::item, std::set<int64_t>> gains;
    for (const auto& w : k_.writes)
      for (const auto& [name, x] : w.delta->runs) {
        if (name.first != slot || w.at > op_.completed || w.id != dot{name.second.replica, x.last} ||
            has_effect(e_, w, context_, op_.completed))
          continue;
        auto total = x.newest.value - (w.id == op_.written ? own_amount : 0);
        auto read = value_or(state.runs, name, {}); // It may have expired, or have been collected.
        gains[name].insert({0, total - read.newest.value, total - read.reset_total, total - x.reset_total});
      }
    std::set<int64_t> sums{0};
    for (const auto& [name, choices] : gains) {
      for (auto sum : std::exchange(sums, {}))
        for (auto gain : choices)
          sums.insert(sum + gain);
      if (sums.size() > sums_max)
        return true;
    }
    return sums.contains(more);
  }

  /// A SET whose deadline passes while it reads has the effect of DEL.
  bool is_expired_set(const crdt_state& state, const crdt_view& view) const {
    auto removal = op_.request;
    removal.what = client_request::kind::remove;
    return op_.request.what == client_request::kind::put && op_.request.ttl_ms != 0 &&
           op_.wall_invoked + op_.request.ttl_ms <= op_.wall_completed &&
           fault_of_delta(e_, k_, {op_, context_, state, view}, crdt_effect{removal, view.content()}).empty();
  }

  violation found(std::string checker, const std::string& what) const {
    return {std::move(checker), describe(op_, e_.cluster) + ": " + what, op_.completed};
  }

  const evidence& e_;
  const key_model& k_;
  const operation& op_;
  protocol::dot_clock context_;
};

/// After the faults, listings agree with the last read of the key.
void check_last_listing(const evidence& e, const key_model& k, const std::vector<listed_page>& pages, findings& out) {
  const auto& last = e.operations[k.requests.back()];
  vnode_id vnode{k.bucket, protocol::partition_of(k.key, e.cluster.partitions)};
  for (const auto& page : pages)
    if (page.must_succeed && last.must_succeed && vnode_id{page.asked.bucket, page.asked.partition} == vnode &&
        page.is_about(k.key) &&
        std::binary_search(page.told.keys.begin(), page.told.keys.end(), k.key) == last.values.empty())
      out.push_back({"replies follow the oracle", "a listing disagrees: " + describe(last, e.cluster), page.completed});
}

} // namespace

void check_crdt_replies(const evidence& e, const model& m, const std::vector<listed_page>& pages, findings& out) {
  for (const auto& [where, k] : m.keys()) {
    if (!e.bucket(k.bucket).is_convergent())
      continue;
    auto has_numbers = !is_key_of(k.key, crdt_story::sketch);
    for (auto i : k.requests) {
      if (e.operations[i].result != outcome::ok)
        continue;
      crdt_reply_check check{e, k, e.operations[i]};
      for (const auto& fault : {check.check_context(), has_numbers ? check.check_content() : std::nullopt})
        if (fault)
          out.push_back(*fault);
    }
    if (has_numbers)
      check_unacknowledged_deltas(e, k, out);
    if (!k.requests.empty())
      check_last_listing(e, k, pages, out);
  }
}

} // namespace crema::simulation
