// The edits of a stream: its entries, its head, and then its groups.
#include <algorithm>
#include <span>
#include <utility>

#include "cluster/changes/edits.h"
#include "commands/streams/stream.h"
#include "commands/streams/stream_group.h"

namespace cartwheel {
namespace {

// Redis adds an entry only behind the last id, and has one entry for an id.
bool AddEntryEdits(const Difference& difference, std::span<const std::string> names, Edits* edits) {
  const std::string& key = difference.key;
  Stream old(difference.old);
  Stream next(difference.next);
  const StreamHead head = next.ReadHead();
  const StreamId first = next.Length() != 0 ? next.FirstId() : kLastStreamId;
  const StreamHead old_head = old.ReadHead();
  StreamId last = old_head.last;
  size_t trimmed = 0;
  for (const std::string& name : names) {
    difference.spend(4 * kReadElementWork);
    const StreamId id = PlaceIn(name).id;
    if (const auto texts = difference.next->Get(name)) {
      if (id <= std::exchange(last, id)) return false;
      auto& words = edits->emplace_back(Edits::value_type{"XADD", key, FormatStreamId(id)});
      for (Reader in(*texts); in.ok() && !in.done();) words.emplace_back(in.Bytes());
    } else if (!difference.old->Has(name)) {
      continue;
    } else if (id < first) {
      ++trimmed;
    } else if (old.PlacesOf(id).size() == 1 && id <= head.max_deleted) {
      edits->push_back({"XDEL", key, FormatStreamId(id)});
    } else {
      return false;
    }
  }
  if (head.last < last || head.max_deleted < old_head.max_deleted) return false;
  if (trimmed != 0) edits->push_back({"XTRIM", key, "MAXLEN", std::to_string(next.Length())});
  edits->push_back({"XSETID", key, FormatStreamId(head.last), "ENTRIESADDED",
                    std::to_string(std::max(head.Added(), next.Length())), "MAXDELETEDID",
                    FormatStreamId(head.max_deleted)});
  return true;
}

// Only an entry that is there can become pending in Redis.
bool AddGroupEdits(const Difference& difference, const std::string& name,
                   std::span<const std::string> names, Edits* edits) {
  const std::string& key = difference.key;
  StreamGroup old(Stream(difference.old), name);
  StreamGroup next(Stream(difference.next), name);
  if (!next.exists()) {
    if (old.exists()) edits->push_back({"XGROUP", "DESTROY", key, name});
    return true;
  }
  const std::optional<uint64_t> read = next.EntriesReadForCopy();
  edits->push_back({"XGROUP", old.exists() ? "SETID" : "CREATE", key, name,
                    FormatStreamId(next.last()), "ENTRIESREAD",
                    read ? std::to_string(*read) : "-1"});
  const std::string consumers = next.names().Consumers();
  const std::string pending = next.names().Pending();
  for (const std::string& element : names) {
    difference.spend(2 * kReadElementWork);
    if (element.starts_with(consumers)) {
      const std::string consumer = next.names().ConsumerIn(element);
      const bool is_there = next.HasConsumer(consumer);
      if (is_there == old.HasConsumer(consumer)) continue;
      edits->push_back(
          {"XGROUP", is_there ? "CREATECONSUMER" : "DELCONSUMER", key, name, consumer});
    } else if (element.starts_with(pending)) {
      const StreamPlace place = PlaceIn(element);
      const std::optional<PendingEntry> entry = next.Pending(place);
      if (next.PendingAt(place.id).size() != (entry ? 1 : 0)) return false;
      if (!entry) {
        edits->push_back({"XACK", key, name, FormatStreamId(place.id)});
        continue;
      }
      if (!next.stream().Has(place)) return false;
      edits->push_back({"XCLAIM", key, name, entry->consumer, "0", FormatStreamId(place.id), "TIME",
                        std::to_string(entry->delivered_ms), "RETRYCOUNT",
                        std::to_string(entry->deliveries), "FORCE", "JUSTID"});
    }
  }
  return true;
}

// Takes the first names away, as far as they have the prefix.
std::span<const std::string> TakeWith(std::string_view prefix,
                                      std::span<const std::string>* names) {
  const auto end = std::ranges::find_if_not(
      *names, [prefix](const std::string& name) { return name.starts_with(prefix); });
  const std::span taken(names->begin(), end);
  *names = names->subspan(taken.size());
  return taken;
}

}  // namespace

bool AddStreamEdits(const Difference& difference, Edits* edits) {
  std::span<const std::string> names = difference.names;
  TakeWith(StreamHeadName(), &names);
  std::span<const std::string> of_groups = TakeWith(kStreamGroups, &names);
  if (!AddEntryEdits(difference, TakeWith(kStreamEntries, &names), edits)) return false;
  while (!of_groups.empty()) {
    const std::string group = GroupNames::GroupIn(of_groups.front());
    const auto own = TakeWith(GroupNames(group).All(), &of_groups);
    if (own.empty() || !AddGroupEdits(difference, group, own, edits)) return false;
  }
  return true;
}

}  // namespace cartwheel
