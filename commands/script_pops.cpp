#include "commands/script_pops.hpp"

#include "base/bytes.hpp"
#include "commands/pops.hpp"

namespace crema::commands {

namespace {

void record_text(protocol::byte_writer& out, std::string_view text, work_meter& meter) {
  meter.charge(20 + text.size());
  out.u8(1);
  out.bytes(text);
}

void record_elements(protocol::byte_writer& out, const reply& x, work_meter& meter) {
  if (x.what == reply::kind::bulk || x.what == reply::kind::real)
    record_text(out, x.text, meter);
  for (const auto& item : x.items)
    record_elements(out, item, meter);
}

bool may_hold_elements(const reply& x) {
  return !x.items.empty() || x.what == reply::kind::bulk || x.what == reply::kind::verbatim;
}

} // namespace

void script_pops::on_write(const data_command& command, const arguments& args, const reply& answer, work_meter& meter) {
  if (!command.has(flag::pops) || command.has(flag::denyoom)) // A move is a pop that also adds.
    return on_other_effect();
  if (!only_pops_ || !may_hold_elements(answer) || record_.size() > exchange_bytes_max)
    return;
  protocol::byte_writer out{record_};
  for (const auto& x : args)
    record_text(out, x, meter);
  out.u8(0);
  record_elements(out, answer, meter);
  out.u8(0);
}

void script_pops::on_other_effect() {
  only_pops_ = false;
  record_.clear();
}

/// The record is left out if it would make the reply too big, because released programs expect that reply.
std::string script_pops::take_record(const reply& returned) {
  auto fits = !record_.empty() && returned.bytes() + record_.size() + 5 * reply{}.bytes() <= exchange_bytes_max;
  return fits && may_hold_elements(returned) ? std::exchange(record_, {}) : std::string{};
}

std::vector<arguments> put_backs_of_script(const reply& told) {
  std::vector<arguments> all;
  if (told.what != reply::kind::published || told.items.size() < 3 || told.items[1].what != reply::kind::nil ||
      told.items[2].what != reply::kind::bulk)
    return all;
  for (protocol::byte_reader in{told.items[2].text}; in.ok() && in.left() > 0;) {
    arguments args;
    while (in.u8() != 0)
      args.emplace_back(in.bytes());
    auto popped = reply::array({});
    while (in.u8() != 0)
      popped.items.push_back(reply::bulk(std::string{in.bytes()}));
    if (auto back = in.ok() && args.size() > 1 ? put_back_command(args, popped) : arguments{}; !back.empty())
      all.push_back(std::move(back));
  }
  return all;
}

} // namespace crema::commands
