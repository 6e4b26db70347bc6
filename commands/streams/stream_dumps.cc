#include "commands/streams/stream_dumps.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "commands/streams/stream.h"
#include "commands/streams/stream_group.h"
#include "commands/streams/stream_lag.h"
#include "values/rdb/dump_writer.h"

namespace cartwheel {
namespace {

DumpedStream::Group DumpedGroup(const Stream& stream, std::string name, SpendWork spend) {
  StreamGroup group(stream, name);
  DumpedStream::Group dumped;
  dumped.name = std::move(name);
  dumped.last = group.last();
  dumped.entries_read = group.EntriesReadForCopy();
  std::vector<std::string> consumers = group.Consumers();
  group.ForEachPending(std::nullopt, {}, [&](const StreamPlace& place, const PendingEntry& entry) {
    // Redis has one pending entry for an id.
    if (!dumped.pending.empty() && dumped.pending.back().id == place.id) return true;
    auto owner = std::find(consumers.begin(), consumers.end(), entry.consumer);
    if (owner == consumers.end()) owner = consumers.insert(owner, entry.consumer);
    dumped.pending.push_back({place.id, entry.delivered_ms, entry.deliveries,
                              static_cast<size_t>(owner - consumers.begin())});
    spend(2 * kReadElementWork);
    return true;
  });
  for (std::string& consumer : consumers) {
    const int64_t seen_ms = group.TimesOf(consumer).seen_ms;
    dumped.consumers.push_back({std::move(consumer), seen_ms});
  }
  return dumped;
}

// A dump gives released entries to the consumer whose name is empty, with the time 0. That consumer
// is real only if it was ever seen, or has other entries.
void RestoreGroup(const DumpedStream& dumped, const DumpedStream::Group& from, Stream* stream) {
  StreamGroup group(*stream, from.name);
  group.Set(from.last,
            dumped.knows_reads ? from.entries_read : StreamLag(stream).CountTo(from.last));
  for (const DumpedStream::Consumer& consumer : from.consumers) {
    if (consumer.name.empty() && consumer.seen_ms == 0) continue;
    group.PutConsumer(consumer.name, {consumer.seen_ms, consumer.seen_ms});
  }
  for (const DumpedStream::Pending& pending : from.pending) {
    const PendingEntry entry{from.consumers[pending.consumer].name, pending.delivered_ms,
                             pending.deliveries};
    std::vector<StreamPlace> places = stream->PlacesOf(pending.id);
    if (places.empty()) places.push_back({pending.id, 0});  // deleted meanwhile
    if (entry.consumer.empty() && entry.delivered_ms == 0) {
      for (const StreamPlace& place : places) group.Release(place, entry.deliveries);
      continue;
    }
    if (entry.consumer.empty() && !group.HasConsumer("")) group.PutConsumer("", {0, 0});
    for (const StreamPlace& place : places) group.PutPending(place, entry);
  }
}

}  // namespace

void WriteStreamOf(Collection* elements, SpendWork spend, DumpWriter* out) {
  Stream stream(elements);
  StreamNodes counted;
  uint64_t entries = 0;
  StreamId first;
  ForEachIn(&stream, kStreamEntries, [&](Stream::Cursor& at) {
    const StreamId id = PlaceIn(at.name()).id;
    if (entries++ == 0) first = id;
    counted.Begins(id, at.value().size());
    spend(kReadElementWork);
    return true;
  });
  out->Count(counted.count());
  StreamNodes nodes;
  std::vector<DumpedStream::Entry> node;
  ForEachIn(&stream, kStreamEntries, [&](Stream::Cursor& at) {
    DumpedStream::Entry entry{PlaceIn(at.name()).id, std::string(at.value())};
    if (nodes.Begins(entry.id, entry.texts.size()) && !node.empty()) {
      WriteStreamNode(std::exchange(node, {}), out);
    }
    spend(2 * WorkToDump(entry.texts.size()));
    node.push_back(std::move(entry));
    return true;
  });
  if (!node.empty()) WriteStreamNode(node, out);

  const StreamHead head = stream.ReadHead();
  DumpedStream tail;
  tail.last = head.last;
  tail.max_deleted = head.max_deleted;
  tail.added = head.Added();
  for (std::string& group : GroupsOf(&stream)) {
    tail.groups.push_back(DumpedGroup(stream, std::move(group), spend));
  }
  WriteStreamTail(tail, entries, first, out);
}

void RestoreStream(const DumpedStream& dumped, Collection* elements) {
  Stream stream(elements);
  const Actor& minter = elements->minter();
  // Redis 6 did not count the entries that were ever added, so these are all that we know of.
  const uint64_t added = dumped.added + (dumped.knows_reads ? 0 : stream.Length());
  stream.PutHead({dumped.last, dumped.max_deleted, {{minter, {}, added}}});
  uint32_t who = FoldedActor(minter);
  StreamId last;
  for (const DumpedStream::Entry& entry : dumped.entries) {
    // Two entries may have one id.
    if (entry.id == last) ++who;
    last = entry.id;
    elements->Put(StreamEntryName({entry.id, who}), entry.texts);
  }
  for (const DumpedStream::Group& group : dumped.groups) RestoreGroup(dumped, group, &stream);
}

}  // namespace cartwheel
