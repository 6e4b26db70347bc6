#include "server/users/rules/absent_names.h"

#include <string>

namespace cartwheel {
namespace {

// Redis 7.0's commands for replicas, slots and modules.
constexpr std::string_view kAbsentNames =
    "bgrewriteaof cluster|addslots cluster|addslotsrange cluster|bumpepoch "
    "cluster|count-failure-reports cluster|delslots cluster|delslotsrange cluster|failover "
    "cluster|flushslots cluster|replicate cluster|reset cluster|saveconfig "
    "cluster|set-config-epoch cluster|setslot failover module|load module|loadex module|unload "
    "psync replicaof slaveof";

// All other names of Redis 8.8 and Valkey 9.1, as servers and as Sentinels.
constexpr std::string_view kLaterNames =
    "@array arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems arlen "
    "armget armset arnext arop arring arscan arseek arset client|import-source "
    "clusterscan cluster|cancelslotmigrations cluster|flushslot cluster|getslotmigrations "
    "cluster|migrateslots cluster|migration cluster|syncslots "
    "sentinel|config sentinel|debug sentinel|failover sentinel|flushconfig "
    "sentinel|get-primary-addr-by-name sentinel|info-cache sentinel|is-master-down-by-addr "
    "sentinel|is-primary-down-by-addr sentinel|monitor sentinel|pending-scripts "
    "sentinel|primaries sentinel|primary sentinel|remove sentinel|reset sentinel|set "
    "sentinel|simulate-failure trimslots vadd vcard vdim vemb vgetattr vinfo vismember vlinks "
    "vrandmember vrange vrem vsetattr vsim xcfgset xidmprecord";

// Cartwheel has these, but its earlier releases do not.
constexpr std::string_view kAddedNames =
    "cluster|slot-stats commandlog commandlog|get commandlog|help commandlog|len commandlog|reset "
    "hotkeys hotkeys|get hotkeys|help hotkeys|reset hotkeys|start hotkeys|stop "
    "client|capa delex digest increx script|show xackdel xdelex xnack";

// The modules that come with Redis 8.
constexpr std::string_view kModuleNames =
    "@bloom @cms @cuckoo @json @search @tdigest @timeseries @topk bf.add bf.card bf.debug "
    "bf.exists bf.info bf.insert bf.loadchunk bf.madd bf.mexists bf.reserve bf.scandump cf.add "
    "cf.addnx cf.compact cf.count cf.debug cf.del cf.exists cf.info cf.insert cf.insertnx "
    "cf.loadchunk cf.mexists cf.reserve cf.scandump cms.incrby cms.info cms.initbydim "
    "cms.initbyprob cms.merge cms.query ft._list ft.add ft.aggregate ft.aliasadd ft.aliasdel "
    "ft.aliasupdate ft.alter ft.config ft.create ft.cursor ft.del ft.dictadd ft.dictdel "
    "ft.dictdump ft.drop ft.dropindex ft.explain ft.explaincli ft.get ft.hybrid ft.info ft.mget "
    "ft.profile ft.search ft.spellcheck ft.sugadd ft.sugdel ft.sugget ft.suglen ft.synadd "
    "ft.syndump ft.synupdate ft.tagvals json.arrappend json.arrindex json.arrinsert json.arrlen "
    "json.arrpop json.arrtrim json.clear json.debug json.del json.forget json.get json.merge "
    "json.mget json.mset json.numincrby json.nummultby json.objkeys json.objlen json.resp "
    "json.set json.strappend json.strlen json.toggle json.type tdigest.add tdigest.byrank "
    "tdigest.byrevrank tdigest.cdf tdigest.create tdigest.info tdigest.max tdigest.merge "
    "tdigest.min tdigest.quantile tdigest.rank tdigest.reset tdigest.revrank tdigest.trimmed_mean "
    "topk.add topk.count topk.incrby topk.info topk.list topk.query topk.reserve ts.add ts.alter "
    "ts.create ts.createrule ts.decrby ts.del ts.deleterule ts.get ts.incrby ts.info ts.madd "
    "ts.mget ts.mrange ts.mrevrange ts.queryindex ts.range ts.revrange";

// What Redis 8.10 and 8.12 and Valkey 9.2 have added, with their modules and release candidates.
constexpr std::string_view kNewestNames =
    "@pathhash acl|delrole acl|digest acl|getrole acl|roles acl|setrole backup backup|abort "
    "backup|cleanup backup|help backup|list backup|seal backup|start backup|status bitconvert "
    "bitrangeintarray bitroarop bless bless|clear bless|get bless|help bless|scan bless|set "
    "blmovem bzmove config|info ft.aliaslist himport himport|discard himport|discardall "
    "himport|help himport|prepare himport|set json.numpowby lmovem phcard phdel phdelprefix "
    "phexists phget phgetall phlongest phmget phmset phpathcount phpathdel phpathexists phpathscan "
    "phprefixes phscan phset saddex sdiffcard sexpire sexpireat sexpiretime spersist spexpire "
    "spexpireat spexpiretime spttl sttl sunioncard ts.nrange ts.nrevrange ts.querylabels ts.read "
    "zmove zmovemember";

bool ListsName(std::string_view names, std::string_view name) {
  if (name.empty() || name.find(' ') != std::string_view::npos) return false;
  for (size_t at = names.find(name); at != std::string_view::npos; at = names.find(name, at + 1)) {
    const size_t end = at + name.size();
    if ((at == 0 || names[at - 1] == ' ') && (end == names.size() || names[end] == ' '))
      return true;
  }
  return false;
}

// A command without subcommands may have any first argument.
bool ListsRule(std::string_view names, std::string_view name) {
  if (ListsName(names, name)) return true;
  const size_t bar = name.find('|');
  if (bar == std::string_view::npos || bar + 1 == name.size() || name.starts_with('@')) {
    return false;
  }
  const std::string_view command = name.substr(0, bar);
  const std::string first_of_container = " " + std::string(command) + "|";
  return ListsName(names, command) && names.find(first_of_container) == std::string_view::npos;
}

}  // namespace

bool IsAbsentName(std::string_view name) { return ListsName(kAbsentNames, name); }

bool IsForeignName(std::string_view name) {
  return ListsRule(kAddedNames, name) || ListsRule(kLaterNames, name) ||
         ListsRule(kModuleNames, name) || ListsRule(kNewestNames, name);
}

}  // namespace cartwheel
