#include "server/users/rules/equivalents.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/text.h"

namespace cartwheel {
namespace {

constexpr std::pair<std::string_view, std::string_view> kEquivalentNames[] = {
    {"dyn.backup", "bgsave psync save sync"},
    {"dyn.conflicts", "scan"},
    {"dyn.del", "del unlink"},
    {"dyn.explain", "get"},
    {"dyn.get", "get"},
    {"dyn.import", "replicaof slaveof"},
    {"dyn.join", "cluster|meet cluster|replicate replicaof slaveof"},
    {"dyn.layout", "config|set"},
    {"dyn.leave", "cluster|failover cluster|reset failover shutdown"},
    {"dyn.put", "set"},
    {"dyn.remove", "cluster|forget"},
    {"dyn.replace", "cluster|forget cluster|meet cluster|replicate replicaof slaveof"},
    {"dyn.resolver|del", "function|load"},
    {"dyn.resolver|restore", "function|load"},
    {"dyn.resolver|set", "function|load"},
    {"dyn.restore-part", "restore"},
    {"dyn.restore-siblings", "restore"},
    {"dyn.settings", "config|set"},
    {"dyn.siblings", "get"},
    {"dyn.sites", "cluster|forget config|set"},
    {"dyn.strict", "config|set"},
    {"dyn.upgrade", "config|set"},
};

}  // namespace

const std::vector<Equivalents>& AllEquivalents() {
  static const std::vector<Equivalents> kAll = [] {
    std::vector<Equivalents> all;
    for (const auto& [ours, theirs] : kEquivalentNames) {
      all.push_back({FindByFullName(ours), {}});
      CHECK(all.back().ours != nullptr);
      for (const std::string_view name : SplitAt(theirs, " ")) {
        all.back().theirs.push_back({name, FindByFullName(name)});
      }
    }
    return all;
  }();
  return kAll;
}

bool HasEquivalents(const Command& command) {
  return std::ranges::any_of(AllEquivalents(), [&command](const Equivalents& row) {
    return row.ours == &command || row.ours->container == &command;
  });
}

}  // namespace cartwheel
