#include "protocol/convergent/recorder.hpp"

#include "commands/collections/hash_fields.hpp"
#include "commands/collections/sorted_set.hpp"
#include "commands/hyperloglog_sketch.hpp"
#include "commands/numbers.hpp"
#include "protocol/modes/strong/request.hpp"

#include <algorithm>

namespace crema::protocol::convergent {

using commands::effect, commands::value_type;

namespace {

slot_kind kind_in_group(std::string_view group) {
  if (group == "string" || group == "hyperloglog")
    return slot_kind::string;
  return group == "set" ? slot_kind::set : group == "hash" ? slot_kind::hash : slot_kind::zset;
}

bool shows_only_sketches(const key_view& view) {
  slot_content content;
  for (slot_reader in{view.read}; in.more() && !in.slot().name.is_member(); in.next())
    if (in.slot().name.kind == slot_kind::string)
      in.decode(content);
  view.keep_visible(content);
  return has_only_sketches(content);
}

} // namespace

recorder::recorder(const std::string& key, const key_view& view, const selection* wanted, uint64_t seed,
                   work_meter& meter)
    : key_(key), view_(view), scratch_(meter),
      keys_(scratch_, view.now_ms, {commands::collection_support::on_request, 0, seed}),
      replies_(view.omitted.replies) {
  if (!view.exists())
    return;
  draft_.kind = view.shown.kind;
  auto found = view.value(wanted);
  auto type = static_cast<value_type>(found.type);
  if (type == value_type::string) {
    keys_.update(key, commands::entry{std::move(found.value), found.expires_at, type, found.omitted_bytes});
    return;
  }
  static const selection nothing;
  auto members = commands::plain_collection::decode(found.value);
  members.store(keys_, key, type, found.expires_at, (wanted != nullptr ? *wanted : nothing).members);
  omitted_ = members.omitted;
}

commands::reply recorder::execute(const commands::arguments& args) {
  const auto* command = commands::data_commands().find_for(args);
  if (command == nullptr || !command->accepts(args.size()))
    return commands::run(args, keys_);
  if (!command->has(commands::flag::converges))
    return commands::reply::error("ERR " + to_upper(command->name) + " needs a strong bucket");
  auto access = commands::access_of(*command, {args, 0});
  if (access.needs_all && omitted_ > 0)
    return take_reply(access);
  earlier_state before{keys_.find(key_) != nullptr};
  if (access.what == effect::adds)
    before.number = value_of(access.members.empty() ? "" : access.members.front());
  else if (access.what == effect::trims)
    before.members = all_members();
  auto answer = commands::run(*command, args, keys_);
  if (answer.what == commands::reply::kind::error)
    return answer;
  if (access.what == effect::counts && before.exists)
    commands::count_omitted(answer, omitted_);
  else if (access.what == effect::expires && before.exists)
    record_expiry(args, answer);
  else if (access.writes() && access.what != effect::expires)
    record(access, before, kind_in_group(command->group));
  return answer;
}

/// The copy gets a second key, which holds the sketch.
commands::reply recorder::execute_alone(const commands::arguments& args) {
  if (args.size() != 3 || args.front() != commands::merge_of_sketch)
    return execute(args);
  auto source = key_ + "+";
  merged_ = args[2];
  keys_.update(source, commands::entry{args[2]});
  return execute({args[0], key_, source});
}

commands::reply recorder::take_reply(const commands::key_access& access) {
  auto answer = strong::decode_reply(replies_.bytes());
  if (!answer)
    throw commands::request_aborted{"ERR a replica returned a malformed reply"};
  if (access.what != effect::trims || answer->what == commands::reply::kind::error)
    return std::move(*answer);
  commands::arguments removal{"zrem", key_};
  for (auto& x : answer->items)
    removal.push_back(std::move(x.text));
  return removal.size() > 2 ? execute(removal) : commands::reply::integer(0);
}

std::optional<std::string> recorder::value_of(std::string_view member) {
  const auto* found = keys_.find(key_);
  if (found == nullptr)
    return std::nullopt;
  if (found->type == value_type::string)
    return found->value;
  commands::collection all{keys_, key_, *found};
  return all.type() == value_type::hash ? commands::find_field(all, member)
                                        : all.elements().find(commands::member_key(member));
}

/// As keys of the member tree, in its order.
std::vector<std::string> recorder::all_members() {
  std::vector<std::string> members;
  if (const auto* found = keys_.find(key_); found != nullptr && found->is_head())
    commands::collection{keys_, key_, *found}.elements().visit_all([&](std::string_view key, auto /*stored*/) {
      keys_.meter().charge_items();
      members.emplace_back(key);
      return true;
    });
  return members;
}

slot_change& recorder::change_of(std::string_view member) {
  keys_.meter().charge_items(2);
  auto& change = draft_.changes[std::string{member}];
  if (!change.value && !change.increment)
    change.rank = ++last_rank_;
  return change;
}

void recorder::note_type() {
  if (const auto* found = keys_.find(key_))
    draft_.kind = static_cast<slot_kind>(static_cast<int>(found->type) + 1);
}

void recorder::remove_key() {
  draft_ = {true};
  omitted_ = 0;
}

void recorder::record(const commands::key_access& access, const earlier_state& before, slot_kind kind) {
  if (access.what == effect::replaces)
    return record_replacement();
  if (access.what == effect::trims) {
    auto left = all_members();
    for (const auto& x : before.members)
      if (!std::binary_search(left.begin(), left.end(), x))
        record_value(commands::member_of(x), std::nullopt);
    return;
  }
  // A removal from a missing key is written too, because its context covers cells that other owners may still have.
  // Expired content stays, because this read may have missed its renewal (rule E3).
  if (!before.exists && view_.has_hidden && uses_periods(view_.read) && (!view_.exists() || kind == draft_.kind)) {
    if (std::exchange(draft_.kind, kind) != kind)
      draft_.changes.clear();
    draft_.expires_at.reset();
    draft_.is_recreated = true;
  } else if (!before.exists && keys_.find(key_) == nullptr) {
    return remove_key();
  } else if (!before.exists && !draft_.empty()) { // The transaction has emptied the key, and creates it anew.
    remove_key();
  }
  note_type();
  if (access.what == effect::adds)
    return record_increment(access.members.empty() ? "" : access.members.front(), before.number);
  if (access.elements)
    return record_elements(*access.elements);
  for (size_t i = 0; i < access.members.size(); ++i)
    if (auto member = access.members[i]; access.bound == commands::score_bound::none)
      record_value(member, value_of(member));
    else
      record_score(member, access.scores.at(i), access.bound);
}

/// PFADD and PFMERGE add a cell with only their own registers, unless they have to replace a value that readers would
/// not merge.
void recorder::record_elements(const std::vector<std::string_view>& elements) {
  auto& change = change_of("");
  commands::hyperloglog_sketch added;
  if (!uses_periods(view_.read) || change.assigns || !shows_only_sketches(view_) ||
      (change.value && !added.merge(*change.value)) || (!merged_.empty() && !added.merge(merged_)))
    return record_value("", value_of(""), true);
  for (auto x : elements)
    added.add(x);
  change.value = added.encode();
  change.is_sketch = true;
}

void recorder::record_value(std::string_view member, std::optional<std::string> value, bool is_sketch) {
  auto& change = change_of(member);
  auto was_removed = change.was_removed || !value;
  change = {true, std::move(value), is_sketch, std::nullopt, change.rank, was_removed};
}

/// After another kind of write to the member, the request as a whole assigns the score.
void recorder::record_score(std::string_view member, std::string_view score, commands::score_bound bound) {
  auto& change = change_of(member);
  auto is_first = !change.assigns && !change.increment;
  auto keeps_bound = !change.value || change.bound == bound;
  auto earlier = std::exchange(change.outranked, std::nullopt);
  record_value(member, value_of(member));
  change.bound = keeps_bound ? bound : commands::score_bound::none;
  if (!is_first && !(earlier && keeps_bound))
    return;
  auto named = commands::parse_double(score).value(); // The handler has accepted it.
  if (earlier && !changes_score(bound, named, commands::sorted_set::score_in(*earlier)))
    named = commands::sorted_set::score_in(*earlier);
  if (changes_score(bound, commands::sorted_set::score_in(change.value.value()), named))
    change.outranked = commands::sorted_set::stored_score(named);
}

/// The increment is the exact difference, so readers get the value that the handler has rounded.
void recorder::record_increment(std::string_view member, const std::optional<std::string>& old) {
  auto value = value_of(member).value_or("");
  auto from = old ? number_in(draft_.kind, *old) : slot_number{}, to = number_in(draft_.kind, value);
  // No sum gives the scores inf, -inf and -0.
  if (!from || !to || (draft_.kind == slot_kind::zset && value == commands::sorted_set::stored_score(-0.0)))
    return record_value(member, std::move(value));
  auto& increment = change_of(member).increment;
  to->sum -= from->sum;
  if (increment)
    to->sum += increment->sum;
  to->is_float = to->is_float || from->is_float || (increment && increment->is_float);
  increment = std::move(to);
}

void recorder::record_replacement() {
  remove_key();
  const auto* found = keys_.find(key_);
  if (found == nullptr)
    return;
  auto type = found->type;
  if (type == value_type::list || type == value_type::stream || commands::deadlines_of(*found).has_fields)
    throw commands::request_aborted{"ERR a list, a stream or a hash with expiring fields needs a strong bucket"};
  note_type();
  draft_.expires_at = found->expires_at;
  if (type == value_type::string)
    return record_value("", found->value);
  std::vector<commands::member_item> items;
  commands::collection{keys_, key_, *found}.elements().visit_all([&](std::string_view key, std::string_view stored) {
    keys_.meter().charge_items();
    items.push_back({std::string{commands::member_of(key)}, std::string{stored}});
    return true;
  });
  if (type == value_type::hash)
    commands::sort_by_insertion(items);
  for (const auto& x : items)
    record_value(x.member, std::string{type == value_type::hash ? commands::field_value(x.value) : x.value});
}

/// An unchanged deadline is written too, unless a condition has failed or GETEX has no option.
void recorder::record_expiry(const commands::arguments& args, const commands::reply& answer) {
  constexpr expiry_ms long_ago = 1;
  auto has_arguments = args.size() > 2;
  if (const auto* found = keys_.find(key_)) {
    if (answer.what == commands::reply::kind::integer ? answer.number == 1 || !has_arguments : has_arguments)
      draft_.expires_at = found->expires_at;
  } else if (uses_periods(view_.read) || view_.is_complete() || draft_.removes_key) {
    remove_key();
  } else { // Release 0.4 does not tell if the read lacks runs that a removal would reset, so the owners purge the key.
    draft_.expires_at = long_ago;
  }
}

} // namespace crema::protocol::convergent
