#include "cluster/sites/unchanged_keys.h"

#include <set>
#include <utility>
#include <vector>

#include "base/coding.h"
#include "cluster/links/offers.h"
#include "cluster/messages/written.h"

namespace cartwheel::sites {

std::string UnchangedKeys(const Key& key, std::string_view call, bool has_written) {
  std::set<std::pair<uint32_t, std::string_view>> names;
  ProgramCall decoded;
  if (call.empty() && !has_written) names.emplace(key.db, key.bytes);
  if (!call.empty() && DecodeCall(call, &decoded)) {
    for (const ProgramCall::Command& command : decoded.commands) {
      // A call that has written may still have found some keys deleted. Tombstones cost little.
      const bool deletes = command.row->name == "del" || command.row->name == "unlink";
      const bool is_one_write = decoded.commands.size() == 1 && command.words.size() == 2;
      if (has_written && (!deletes || is_one_write)) continue;
      ForEachKey(*command.row, command.words,
                 [&](size_t index) { names.emplace(command.db, command.words[index]); });
    }
  }
  std::string keys;
  for (const auto& [db, name] : names) {
    PutVarint(&keys, db);
    PutBytes(&keys, name);
  }
  return keys;
}

Resent ResendKeys(NodeContext* context, const NodeStep& step, NodeId from,
                  const SitesRequest& request) {
  std::vector<KeyRef> keys;
  std::vector<Position> places;
  for (Reader in(request.keys); !in.done();) {
    const uint64_t db = in.Varint();
    const std::string_view name = in.Bytes();
    if (!in.ok() || !MayName(db, name)) return Resent::kFailed;
    places.push_back(keys.emplace_back(context->Locate(static_cast<uint32_t>(db), name)).position);
    if (!context->Holds(places.back().slot, context->self())) return Resent::kFailed;
  }
  if (keys.empty() || context->other_sites == nullptr) return Resent::kFailed;
  if (!context->waits.Ready(step, from, request, {.places = places})) return Resent::kParked;
  Rope writes;
  for (const KeyRef& key : keys) {
    std::string_view encoded;
    const Result<VersionHead> head = context->offers.Encoded(key, step.now, &encoded);
    if (!head) return Resent::kFailed;
    // The reaper takes a tombstone only when no site has the value.
    if (head->hash != 0) AppendWritten({key.db, key.bytes}, encoded, writes.tail());
  }
  CODE_PROBE_IF(context, "sites/unchanged-key-sent", !writes.empty());
  if (!writes.empty()) context->other_sites->Send(step.now.mono_us, writes, places.front().slot);
  return Resent::kQueued;
}

}  // namespace cartwheel::sites
