// DYN.SITES lists the ring's sites, and changes them.
#include "server/commands/sites.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/text.h"
#include "cluster/ring/sites.h"
#include "server/commands/families.h"
#include "server/execution/command.h"
#include "server/execution/replies.h"

namespace cartwheel {
namespace {

using SiteChange = SitesOperation::Change;

// Whether the command has so many words, perhaps with FORCE after them.
bool HasWords(const Call& call, size_t words, bool* forces) {
  *forces = call.arg_count() == words + 1 && EqualsIgnoreCase(call.arg(words), "FORCE");
  return call.arg_count() == words || *forces;
}

void SetHomeSite(Call& call, bool forces) {
  const std::optional<int64_t> number = ParseInteger(call.arg(2));
  if (!number) return call.Error("ERR value is not an integer or out of range");
  const Server& server = call.server();
  const auto db = static_cast<uint32_t>(*number);
  const bool exists =
      db < server.options.databases || server.node->cluster().state().home_sites.contains(db);
  if (db != *number || !exists) return call.Error("ERR DB index is out of range");
  const std::string_view site = EqualsIgnoreCase(call.arg(3), kAnySite) ? kAnySite : call.arg(3);
  call.Start(SitesOperation{SiteChange::kHome, std::string(site), {}, db, forces}, ReplyDecided);
}

void SetCopies(Call& call) {
  const std::optional<int64_t> number = ParseInteger(call.arg(3));
  if (!number) return call.Error("ERR value is not an integer or out of range");
  // The core refuses both ends of this range, and names N.
  const auto copies = static_cast<uint8_t>(std::clamp<int64_t>(*number, 0, UINT8_MAX));
  call.Start(
      SitesOperation{.change = SiteChange::kCopies, .site = call.CopyOf(2), .copies = copies},
      ReplyDecided);
}

uint8_t CopiesOfSite(const ClusterState& whole, std::string_view name) {
  const Site* const site = SiteNamed(whole, name);
  return site != nullptr ? CopiesOf(whole, *site) : whole.settings.n;
}

void DynSitesCommand(Call& call) {
  if (!RingKnown(call)) return;
  if (call.arg_count() == 1) {
    ReplyWriter reply = call.Reply();
    return WriteSiteRows(&reply, call.server());
  }
  const std::string word = UpperCase(call.arg(1));
  bool forces = false;
  if (word == "HOME" && HasWords(call, 4, &forces)) return SetHomeSite(call, forces);
  if (word == "COPIES" && call.arg_count() == 4) return SetCopies(call);
  if (word == "RENAME" && call.arg_count() == 4) {
    return call.Start(SitesOperation{SiteChange::kRename, call.CopyOf(2), call.CopyOf(3)},
                      ReplyDecided);
  }
  if ((word != "AWAY" && word != "REMOVE") || !HasWords(call, 3, &forces)) {
    return call.Error("ERR syntax error");
  }
  const SiteChange change = word == "AWAY" ? SiteChange::kAway : SiteChange::kRemove;
  call.Start(SitesOperation{.change = change, .site = call.CopyOf(2), .force = forces},
             ReplyDecided);
}

constexpr CommandRow kSiteCommands[] = {
    {"dyn.sites", -1, kAdmin | kNoScript | kStale | kBarrier, kNoKeys, DynSitesCommand, "7.0.0",
     "Lists the sites of the ring, or changes one.",
     "[change:(RENAME old new | HOME db site | AWAY site | REMOVE site | COPIES site n) [FORCE]]"},
};

}  // namespace

void WriteSiteRows(ReplyWriter* reply, const Server& server) {
  const std::vector<SiteReport> rows = server.node->status().SiteReports(server.now);
  reply->Array(rows.size());
  for (const SiteReport& row : rows) {
    reply->Map(10);
    reply->Bulk("name");
    reply->Bulk(row.name);
    reply->Bulk("state");
    reply->Bulk(NameOf(row.state));
    reply->Bulk("nodes");
    reply->Integer(row.nodes);
    reply->Bulk("round-trip-ms");
    reply->Integer((row.round_trip_us + 500) / 1000);
    reply->Bulk("waiting-bytes");
    reply->Integer(static_cast<int64_t>(row.waiting_bytes));
    reply->Bulk("lag-ms");
    reply->Integer(row.lag_ms);
    reply->Bulk("own");
    reply->Integer(row.is_own ? 1 : 0);
    reply->Bulk("home-of");
    reply->Array(row.databases.size());
    for (const uint32_t db : row.databases) reply->Integer(db);
    reply->Bulk("copies");
    reply->Integer(CopiesOfSite(server.node->cluster().whole_state(), row.name));
    reply->Bulk("behind-ms");
    reply->Integer(row.behind_ms);
  }
}

CommandFamily SiteCommands() { return {"dynamo", kSiteCommands}; }

}  // namespace cartwheel
