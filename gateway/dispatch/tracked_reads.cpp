#include "gateway/dispatch/tracked_reads.hpp"

#include "commands/script_reads.hpp"
#include "gateway/dispatch/reply_scan.hpp"

namespace crema::gateway::resp {

namespace {

void track_keys(const call& c, const command& spec, const argument_views& args) {
  if (spec.has(flag::readonly) && spec.accepts(args.size()))
    spec.for_each_key(args,
                      [&](size_t i, unsigned /*use*/) { c.requests.port().track_key(c.client.info.id, args[i]); });
}

void add_tracked_script(const call& c, tracked_scripts& scripts, size_t position, const argument_views& args) {
  scripts.sent_at = c.requests.port().mark_changes();
  auto& keys = scripts.declared[position];
  find_command("eval")->for_each_key(args, [&](size_t i, unsigned /*use*/) { keys.emplace_back(args[i]); });
}

/// A script that reads undeclared keys may declare others in their place, because Redis 7.0 tracks only those.
void add_stand_ins(std::vector<std::string_view>& read, const std::vector<std::string>& declared) {
  std::set<std::string_view> unread{declared.begin(), declared.end()};
  size_t read_and_declared = 0;
  for (auto key : read)
    read_and_declared += unread.erase(key);
  if (read_and_declared < read.size())
    read.insert(read.end(), unread.begin(), unread.end());
}

} // namespace

void track_command(const call& c) {
  if (c.asked && !c.spec.has(flag::runs_script) && c.client.tracking.remembers_reads())
    track_keys(c, c.spec, c.args);
  if (!c.client.multi.open && !c.spec.name.starts_with("client|"))
    c.client.tracking.caching = false;
}

tracked_scripts track_transaction(const call& c, const protocol::strong::queued_commands& queued) {
  tracked_scripts scripts;
  for (size_t i = 0; c.client.tracking.remembers_reads() && i < queued.size(); ++i) {
    auto args = queued.args(i);
    if (commands::script_call_of(args.front()))
      add_tracked_script(c, scripts, i, args);
    else if (const auto* spec = find_command(args))
      track_keys(c, *spec, args);
  }
  return scripts;
}

tracked_scripts track_script(const call& c) {
  tracked_scripts scripts;
  if (!c.client.multi.open && c.client.tracking.remembers_reads())
    add_tracked_script(c, scripts, 0, c.args);
  return scripts;
}

void end_script_reads(const completion& done, const tracked_scripts& scripts, const reply_scan* scan) {
  for (const auto& [position, declared] : scripts.declared) {
    finished_reads reads{scripts.sent_at};
    const auto* report = scan != nullptr ? scan->read_report(position) : nullptr;
    if (report != nullptr) {
      reads.is_complete = commands::script_reads::is_complete(*report);
      for (protocol::byte_reader in{report->text}; in.ok() && in.left() > 0;)
        reads.keys.emplace_back(in.bytes());
      add_stand_ins(reads.keys, declared);
    } else {
      reads.keys.assign(declared.begin(), declared.end());
    }
    done.requests.port().track_finished(done.client.info.id, reads);
  }
}

} // namespace crema::gateway::resp
