#include "gateway/acl/redis_names.hpp"

#include "base/text.hpp"

namespace crema::gateway::acl {

namespace {

constexpr std::string_view other_commands =
    "asking bgrewriteaof bgsave clusterscan commandlog debug delex delifeq digest dump failover hexpire hexpireat "
    "hexpiretime hgetdel hgetex host: hotkeys hpersist hpexpire hpexpireat hpexpiretime hpttl hsetex httl lastsave "
    "lolwut migrate module move msetex pfdebug pfselftest post psync replconf replicaof restore restore-asking role "
    "save sentinel sflush shutdown slaveof spublish ssubscribe stralgo sunsubscribe swapdb sync trimslots vadd vcard "
    "vdim vemb vgetattr vinfo vismember vlinks vrandmember vrange vrem vsetattr vsim xackdel xcfgset xdelex";

constexpr std::pair<std::string_view, std::string_view> other_subcommands[] = {
    {"client", "caching capa import-source pause"},
    {"cluster", "addslots addslotsrange bumpepoch cancelslotmigrations count-failure-reports delslots delslotsrange "
                "failover flushslot flushslots forget getslotmigrations links meet migrateslots migration myshardid "
                "replicas replicate reset saveconfig set-config-epoch setslot slaves slot-stats syncslots"},
    {"commandlog", "get help len reset"},
    {"hotkeys", "get help reset start stop"},
    {"latency", "graph"},
    {"memory", "malloc-stats purge"},
    {"module", "help list load loadex unload"},
    {"pubsub", "shardchannels shardnumsub"},
    {"script", "debug exists flush help kill load show"},
    {"sentinel", "ckquorum config debug failover flushconfig get-master-addr-by-name get-primary-addr-by-name help "
                 "info-cache is-master-down-by-addr is-primary-down-by-addr master masters monitor myid "
                 "pending-scripts primaries primary remove replicas reset sentinels set simulate-failure slaves"}};

constexpr std::string_view module_categories = "@bloom @cms @cuckoo @json @search @tdigest @timeseries @topk";
constexpr std::string_view module_prefixes = "_ft bf cf cms ft graph json search tdigest timeseries topk ts";

bool is_among(std::string_view names, std::string_view name) {
  auto all = split(names);
  return std::find(all.begin(), all.end(), name) != all.end();
}

} // namespace

bool is_later_or_lacking(std::string_view name) {
  auto bar = name.find('|');
  if (bar == std::string_view::npos)
    return is_among(other_commands, name);
  return std::any_of(std::begin(other_subcommands), std::end(other_subcommands), [&](const auto& x) {
    return x.first == name.substr(0, bar) && is_among(x.second, name.substr(bar + 1));
  });
}

bool is_name_in_redis(std::string_view name) {
  auto end = name.find_first_of(".|");
  auto has_rest = end != std::string_view::npos && end + 1 < name.size();
  if (has_rest && (name[end] == '.' ? is_among(module_prefixes, name.substr(0, end)) : name.substr(0, end) == "debug"))
    return true;
  return is_later_or_lacking(name) || is_among(module_categories, name);
}

} // namespace crema::gateway::acl
