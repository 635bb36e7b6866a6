#include "apps/simulation/checkers/check_renewals.hpp"

#include "protocol/modes/strong/request.hpp"

#include <fmt/format.h>

namespace crema::simulation {

namespace {

class renewal_check {
public:
  renewal_check(const evidence& e, const key_model& k, const operation& op, const std::function<bool(size_t)>& is_known)
      : e_(e), k_(k), op_(op), is_known_(is_known), clock_(e, op) {
    if (!op.is_read())
      value_ = value_in_reply(op);
    else if (!op.values.empty())
      value_ = op.values.front().value;
  }

  std::string of_register() const {
    const write_record* floor = nullptr;
    for (size_t i = 0; i < k_.writes.size(); ++i)
      if ((floor == nullptr || floor->is_older(k_.writes[i])) && is_known_(i))
        floor = &k_.writes[i];
    auto explains = [&](const write_record& w) {
      if (!may_be_read(w) || (floor != nullptr && w.is_older(*floor)))
        return false;
      return value_ ? !w.remove && w.value == *value_ && !clock_.gone_for_sure(w) : w.remove || clock_.may_be_gone(w);
    };
    if ((floor == nullptr && !value_) || any_of(k_.writes, explains))
      return {};
    return floor == nullptr ? returned() + ", which was not there" : must_not_miss(*floor);
  }

  std::string of_siblings() const {
    const auto* newest = first_where(k_.writes, [&](const write_record& w) { return !w.remove && w.value == value_; });
    if (value_ && (newest == nullptr || !may_be_read(*newest)))
      return returned() + ", which nobody had written";
    for (size_t i = 0; i < k_.writes.size(); ++i) {
      const auto& w = k_.writes[i];
      // check_reads() has judged what a get says of values that were never amended.
      if (w.remove || (op_.is_read() && w.amendments.empty()))
        continue;
      auto forms = forms_of(i);
      auto fault = op_.is_read() ? in_get(w, forms) : in_command(w, forms, newest);
      if (!fault.empty())
        return fault;
    }
    return {};
  }

private:
  /// The writes that may decide a sibling's expiry: the latest one that is known, and all later ones.
  struct possible_forms {
    const write_record* known = nullptr;
    std::vector<const write_record*> all;
  };

  possible_forms forms_of(size_t sibling) const {
    const auto& w = k_.writes[sibling];
    possible_forms forms{is_known_(sibling) ? &w : nullptr, {&w}};
    for (const auto& amendment : w.amendments) {
      if (is_known_(amendment.index))
        forms = {&k_.writes[amendment.index], {}};
      if (may_be_read(k_.writes[amendment.index]))
        forms.all.push_back(&k_.writes[amendment.index]);
    }
    return forms;
  }

  /// What is wrong if a reply lacks the sibling; empty if it may be gone.
  std::string if_absent(const write_record& w, const possible_forms& forms) const {
    const auto* known = forms.known;
    auto is_there_for_sure =
        known != nullptr && !w.closed && none_of(w.replaced_by, [&](size_t j) { return may_be_read(k_.writes[j]); }) &&
        none_of(forms.all, [&](const write_record* x) { return clock_.may_have_passed(x->expires_at, x->at); });
    return is_there_for_sure ? must_not_miss(*known) : "";
  }

  std::string in_get(const write_record& w, const possible_forms& forms) const {
    const auto* shown = first_where(op_.values, [&w](const client_value& v) { return v.value == w.value; });
    auto is_shown = [&](const write_record* x) { return x->expires_at == shown->expires_at; };
    if (shown != nullptr && none_of(forms.all, is_shown))
      return fmt::format("it returned {} with an outdated expiry", name_of(w, e_));
    return shown == nullptr ? if_absent(w, forms) : "";
  }

  /// @param newest the sibling in the reply, or null.
  std::string in_command(const write_record& w, const possible_forms& forms, const write_record* newest) const {
    if (&w != newest)
      return newest == nullptr || newest->time < w.time ? if_absent(w, forms) : "";
    for (auto j : w.replaced_by)
      if (is_known_(j))
        return must_not_miss(k_.writes[j]);
    auto has_passed = [&](const write_record* x) { return clock_.has_passed(x->expires_at); };
    return all_of(forms.all, has_passed) ? returned() + ", which had expired" : "";
  }

  bool may_be_read(const write_record& w) const { return w.at <= op_.completed && w.id != op_.written; }
  std::string returned() const { return fmt::format("it returned {}", value_ ? write_name(*value_) : "nothing"); }
  std::string must_not_miss(const write_record& w) const {
    return fmt::format("{}, but must not miss {} with expiry {}", returned(), name_of(w, e_), w.expires_at);
  }

  const evidence& e_;
  const key_model& k_;
  const operation& op_;
  const std::function<bool(size_t)>& is_known_;
  expiry_clock clock_;
  std::optional<std::string> value_; // The newest value in the reply.
};

} // namespace

std::optional<std::string> value_in_reply(const operation& amendment) {
  auto reply = protocol::strong::decode_reply(amendment.values.at(0).value).value();
  return reply == protocol::strong::reply{} ? std::nullopt : std::optional{reply.text};
}

std::string missed_renewal(const evidence& e, const key_model& k, const operation& op,
                           const std::function<bool(size_t)>& is_known) {
  if (op.is_read() && none_of(k.writes, std::mem_fn(&write_record::is_amendment)))
    return {};
  renewal_check check{e, k, op, is_known};
  return e.bucket(k.bucket).conflict == conflict_rule::lww ? check.of_register() : check.of_siblings();
}

void check_renewals(const evidence& e, const model& m, findings& out) {
  for (const auto& entry : m.keys()) {
    const auto& k = entry.second;
    std::vector<const operation*> acknowledged_by(k.writes.size());
    for (const auto& a : k.acknowledged)
      acknowledged_by[a.write] = &e.operations[a.operation];
    auto check = [&](const operation& op) {
      auto fault = missed_renewal(
          e, k, op, [&](size_t i) { return acknowledged_by[i] != nullptr && must_see(e, k, *acknowledged_by[i], op); });
      if (!fault.empty())
        out.push_back({op.is_read() ? "renewed values stay readable" : "renewals see acknowledged writes",
                       describe(op, e.cluster) + ": " + fault, op.completed});
    };
    for (auto i : k.confirmed)
      if (e.operations[i].request.what == client_request::kind::amend)
        check(e.operations[i]);
    if (e.bucket(k.bucket).conflict == conflict_rule::siblings) // check_reads() covers the amendments of registers.
      for (auto i : k.reads)
        check(e.operations[i]);
  }
}

} // namespace crema::simulation
