#include "values/rdb/dumped_stream.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "base/coding.h"
#include "base/decimal.h"
#include "values/rdb/listpack_writer.h"
#include "values/rdb/packed_readers.h"

namespace cartwheel {
namespace {

constexpr uint64_t kIsDeleted = 1;
constexpr uint64_t kHasNodeFields = 2;
// Redis's default limits for a node.
constexpr size_t kMostOfNode = 100;
constexpr size_t kNodeBytes = 4096;
constexpr uint64_t kUnknownRead = UINT64_MAX;
// The least bytes that a stored entry takes.
constexpr uint64_t kStoredEntryBytes = 32;
// The first types that have these parts.
constexpr uint8_t kWithProducers = 26;
constexpr uint8_t kWithReleased = 27;

using Texts = std::vector<std::string_view>;

// --- writing

void PutId(StreamId id, DumpWriter* out) {
  out->Count(id.ms);
  out->Count(id.sequence);
}

void PutKey(StreamId id, DumpWriter* out) {
  out->Fixed64(__builtin_bswap64(id.ms));
  out->Fixed64(__builtin_bswap64(id.sequence));
}

std::string KeyOfNode(StreamId id) {
  std::string key;
  PutFixed64(&key, __builtin_bswap64(id.ms));
  PutFixed64(&key, __builtin_bswap64(id.sequence));
  return key;
}

// The fields, and the values.
std::pair<Texts, Texts> Split(std::string_view texts) {
  std::pair<Texts, Texts> split;
  for (Reader in(texts); !in.done() && in.ok();) {
    split.first.push_back(in.Bytes());
    split.second.push_back(in.Bytes());
  }
  return split;
}

void PackEntry(StreamId from, const Texts& node_fields, const DumpedStream::Entry& entry,
               ListpackWriter* node) {
  const auto [fields, values] = Split(entry.texts);
  const bool same = fields == node_fields;
  node->Number(same ? kHasNodeFields : 0);
  node->Number(entry.id.ms - from.ms);
  node->Number(entry.id.sequence - from.sequence);
  if (!same) node->Number(fields.size());
  for (size_t i = 0; i < fields.size(); ++i) {
    if (!same) node->Text(fields[i]);
    node->Text(values[i]);
  }
  node->Number(3 + values.size() + (same ? 0 : 1 + fields.size()));
}

void WriteGroup(const DumpedStream::Group& group, uint8_t stored, DumpWriter* out) {
  out->String(group.name);
  PutId(group.last, out);
  if (stored >= kDumpedStream) out->Count(group.entries_read.value_or(kUnknownRead));
  out->Count(group.pending.size());
  for (const DumpedStream::Pending& pending : group.pending) {
    PutKey(pending.id, out);
    out->Fixed64(static_cast<uint64_t>(pending.delivered_ms));
    out->Count(pending.deliveries);
  }
  out->Count(group.consumers.size());
  std::vector<std::vector<StreamId>> owned(group.consumers.size());
  for (const DumpedStream::Pending& pending : group.pending) {
    owned[pending.consumer].push_back(pending.id);
  }
  for (size_t i = 0; i < owned.size(); ++i) {
    out->String(group.consumers[i].name);
    out->Fixed64(static_cast<uint64_t>(group.consumers[i].seen_ms));
    if (stored >= kDumpedActiveStream) {
      out->Fixed64(static_cast<uint64_t>(group.consumers[i].active_ms));
    }
    out->Count(owned[i].size());
    for (const StreamId id : owned[i]) PutKey(id, out);
  }
}

// --- reading

StreamId ReadId(DumpReader* in) {
  const uint64_t ms = in->Count();
  return {ms, in->Count()};
}

StreamId ReadKey(DumpReader* in) {
  const uint64_t ms = __builtin_bswap64(in->Fixed64());
  return {ms, __builtin_bswap64(in->Fixed64())};
}

// In ms. A time before 1970 becomes 0: it would be too long ago to count from.
int64_t ReadTime(DumpReader* in) {
  return std::max<int64_t>(static_cast<int64_t>(in->Fixed64()), 0);
}

// The entries of one node.
class NodeReader {
 public:
  NodeReader(StreamId from, std::string_view packed, uint64_t most_bytes,
             std::vector<DumpedStream::Entry>* entries)
      : from_(from), in_(packed), left_bytes_(most_bytes), entries_(entries) {}

  bool Read() {
    const uint64_t alive = Number();
    const uint64_t deleted = Number();
    for (uint64_t left = Number(); left > 0 && ok_; --left) fields_.emplace_back(Text());
    if (Number() != 0) return false;
    for (uint64_t left = alive + deleted; left > 0 && ok_; --left) ReadEntry();
    return ok_ && !in_.Next(&room_) && in_.done();
  }

 private:
  std::string_view Text() {
    const auto text = in_.Next(&room_);
    ok_ = ok_ && text.has_value();
    return text.value_or(std::string_view());
  }
  uint64_t Number() {
    const auto number = ParseInteger(Text());
    ok_ = ok_ && number.has_value();
    return static_cast<uint64_t>(number.value_or(0));
  }
  void ReadEntry() {
    const uint64_t flags = Number();
    DumpedStream::Entry entry;
    entry.id.ms = from_.ms + Number();
    entry.id.sequence = from_.sequence + Number();
    const bool same = (flags & kHasNodeFields) != 0;
    const uint64_t fields = same ? fields_.size() : Number();
    for (uint64_t i = 0; i < fields && ok_; ++i) {
      PutBytes(&entry.texts, same ? fields_[i] : Text());
      PutBytes(&entry.texts, Text());
      ok_ = ok_ && entry.texts.size() <= left_bytes_;
    }
    Number();  // the number of listpack entries in this entry
    if (!ok_ || (flags & kIsDeleted) != 0) return;
    ok_ = entries_->empty() || entries_->back().id <= entry.id;
    left_bytes_ -= std::min(left_bytes_, entry.texts.size() + kStoredEntryBytes);
    entries_->push_back(std::move(entry));
  }

  const StreamId from_;
  ListpackReader in_;
  uint64_t left_bytes_;
  std::vector<DumpedStream::Entry>* entries_;
  std::vector<std::string> fields_;
  std::string room_;
  bool ok_ = true;
};

bool ReadPending(DumpReader* in, DumpedStream::Group* group) {
  for (uint64_t left = in->Count(); left > 0; --left) {
    DumpedStream::Pending pending;
    pending.id = ReadKey(in);
    pending.delivered_ms = ReadTime(in);
    pending.deliveries = in->Count();
    pending.consumer = SIZE_MAX;
    if (!in->ok()) return false;
    if (!group->pending.empty() && group->pending.back().id >= pending.id) return false;
    group->pending.push_back(pending);
  }
  return in->ok();
}

// Reads `count` ids of the group's pending entries, and gives those to a consumer.
bool ReadOwned(uint64_t count, size_t consumer, DumpReader* in, DumpedStream::Group* group) {
  for (; count > 0 && in->ok(); --count) {
    const StreamId id = ReadKey(in);
    const auto pending = std::lower_bound(
        group->pending.begin(), group->pending.end(), id,
        [](const DumpedStream::Pending& entry, StreamId wanted) { return entry.id < wanted; });
    const bool is_free =
        pending != group->pending.end() && pending->id == id && pending->consumer == SIZE_MAX;
    if (!is_free) return false;
    pending->consumer = consumer;
  }
  return in->ok();
}

bool ReadConsumer(uint8_t stored, DumpReader* in, DumpedStream::Group* group) {
  std::string room;
  DumpedStream::Consumer& consumer = group->consumers.emplace_back();
  consumer.name = in->String(&room);
  consumer.seen_ms = ReadTime(in);
  consumer.active_ms = stored >= kDumpedActiveStream
                           ? std::max<int64_t>(static_cast<int64_t>(in->Fixed64()), -1)
                           : consumer.seen_ms;
  return ReadOwned(in->Count(), group->consumers.size() - 1, in, group);
}

bool ReadReleased(DumpReader* in, DumpedStream::Group* group) {
  const uint64_t count = in->Count();
  if (count == 0) return in->ok();
  std::vector<DumpedStream::Consumer>& consumers = group->consumers;
  auto nameless = std::find_if(consumers.begin(), consumers.end(),
                               [](const DumpedStream::Consumer& one) { return one.name.empty(); });
  if (nameless == consumers.end()) nameless = consumers.emplace(nameless);
  return ReadOwned(count, static_cast<size_t>(nameless - consumers.begin()), in, group);
}

void SkipProducers(DumpReader* in) {
  std::string room;
  in->Count();
  in->Count();
  for (uint64_t producers = in->Count(); producers > 0 && in->ok(); --producers) {
    in->String(&room);
    for (uint64_t tokens = in->Count(); tokens > 0 && in->ok(); --tokens) {
      in->String(&room);
      ReadId(in);
    }
  }
  in->Count();
  in->Count();
}

template <typename Named>
bool HasTwice(const std::vector<Named>& all) {
  std::vector<std::string_view> names;
  names.reserve(all.size());
  for (const Named& one : all) names.push_back(one.name);
  std::sort(names.begin(), names.end());
  return std::adjacent_find(names.begin(), names.end()) != names.end();
}

bool ReadGroup(uint8_t stored, DumpReader* in, DumpedStream* stream) {
  std::string room;
  DumpedStream::Group& group = stream->groups.emplace_back();
  group.name = in->String(&room);
  group.last = ReadId(in);
  const uint64_t read = stream->knows_reads ? in->Count() : kUnknownRead;
  if (read != kUnknownRead) group.entries_read = read;
  if (!ReadPending(in, &group)) return false;
  for (uint64_t left = in->Count(); left > 0; --left) {
    if (!ReadConsumer(stored, in, &group)) return false;
  }
  if (stored >= kWithReleased && !ReadReleased(in, &group)) return false;
  const bool all_owned =
      std::all_of(group.pending.begin(), group.pending.end(),
                  [](const DumpedStream::Pending& entry) { return entry.consumer != SIZE_MAX; });
  return in->ok() && all_owned && !HasTwice(group.consumers);
}

}  // namespace

uint64_t RestoredBytes(const DumpedStream& stream) {
  uint64_t bytes = 0;
  for (const auto& entry : stream.entries) bytes += kStoredEntryBytes + entry.texts.size();
  for (const DumpedStream::Group& group : stream.groups) {
    for (const DumpedStream::Consumer& consumer : group.consumers) {
      bytes += kStoredEntryBytes + group.name.size() + consumer.name.size();
    }
    for (const DumpedStream::Pending& pending : group.pending) {
      // All entries of the id become pending.
      // clang 14 cannot compile std::ranges::equal_range with the headers of g++ 12.
      const auto id = &DumpedStream::Entry::id;
      const auto entries = std::ranges::upper_bound(stream.entries, pending.id, {}, id) -
                           std::ranges::lower_bound(stream.entries, pending.id, {}, id);
      const size_t name_bytes = group.name.size() + group.consumers[pending.consumer].name.size();
      bytes += std::max<size_t>(static_cast<size_t>(entries), 1) * PendingBytes(name_bytes);
    }
  }
  return bytes;
}

bool StreamNodes::Begins(StreamId id, size_t bytes) {
  // Two entries may have one id. They stay in one node, because nodes need distinct keys.
  const bool is_full = entries_ >= kMostOfNode || bytes_ >= kNodeBytes;
  const bool begins = count_ == 0 || (is_full && id != last_);
  if (begins) {
    ++count_;
    entries_ = bytes_ = 0;
  }
  ++entries_;
  bytes_ += bytes;
  last_ = id;
  return begins;
}

void WriteStreamNode(std::span<const DumpedStream::Entry> entries, DumpWriter* out) {
  const StreamId key = entries.front().id;
  const Texts fields = Split(entries.front().texts).first;
  ListpackWriter node;
  node.Number(entries.size());
  node.Number(0);
  node.Number(fields.size());
  for (const std::string_view field : fields) node.Text(field);
  node.Number(0);
  for (const DumpedStream::Entry& entry : entries) PackEntry(key, fields, entry, &node);
  out->String(KeyOfNode(key));
  out->String(node.Finish());
}

void WriteStream(const DumpedStream& stream, DumpWriter* out, uint8_t stored) {
  const std::span entries(stream.entries);
  StreamNodes nodes;
  std::vector<size_t> begins;
  for (size_t i = 0; i < entries.size(); ++i) {
    if (nodes.Begins(entries[i].id, entries[i].texts.size())) begins.push_back(i);
  }
  begins.push_back(entries.size());
  out->Count(nodes.count());
  for (size_t i = 0; i < nodes.count(); ++i) {
    WriteStreamNode(entries.subspan(begins[i], begins[i + 1] - begins[i]), out);
  }
  const StreamId first = entries.empty() ? StreamId() : entries.front().id;
  WriteStreamTail(stream, entries.size(), first, out, stored);
}

void WriteStreamTail(const DumpedStream& stream, uint64_t entries, StreamId first, DumpWriter* out,
                     uint8_t stored) {
  out->Count(entries);
  PutId(stream.last, out);
  if (stored >= kDumpedStream) {
    PutId(first, out);
    PutId(stream.max_deleted, out);
    out->Count(stream.added);
  }
  out->Count(stream.groups.size());
  for (const DumpedStream::Group& group : stream.groups) WriteGroup(group, stored, out);
}

std::optional<uint64_t> ReadStreamNode(uint64_t most_bytes, DumpReader* in,
                                       std::vector<DumpedStream::Entry>* entries) {
  std::string key_room;
  std::string room;
  const std::string_view key = in->String(&key_room);
  if (!in->ok() || key.size() != 2 * sizeof(uint64_t)) return std::nullopt;
  const StreamId from{__builtin_bswap64(GetFixed64(key.data())),
                      __builtin_bswap64(GetFixed64(key.data() + sizeof(uint64_t)))};
  const std::string_view packed = in->String(&room);
  const size_t known = entries->size();
  if (!in->ok() || !NodeReader(from, packed, most_bytes, entries).Read()) return std::nullopt;
  uint64_t bytes = 0;
  for (size_t i = known; i < entries->size(); ++i) {
    bytes += (*entries)[i].texts.size() + kStoredEntryBytes;
  }
  if (bytes > most_bytes) return std::nullopt;
  return bytes;
}

std::optional<DumpedStream> ReadStreamTail(uint8_t stored, uint64_t entries, DumpReader* in) {
  DumpedStream stream;
  in->Count();  // of the entries
  stream.last = ReadId(in);
  stream.added = entries;
  stream.knows_reads = stored >= kDumpedStream;
  if (stream.knows_reads) {
    ReadId(in);  // the first one
    stream.max_deleted = ReadId(in);
    stream.added = in->Count();
  }
  for (uint64_t left = in->Count(); left > 0; --left) {
    if (!ReadGroup(stored, in, &stream)) return std::nullopt;
  }
  if (stored >= kWithProducers) SkipProducers(in);
  if (!in->ok() || HasTwice(stream.groups)) return std::nullopt;
  return stream;
}

std::optional<DumpedStream> ReadStream(uint8_t stored, uint64_t most_bytes, DumpReader* in) {
  std::vector<DumpedStream::Entry> entries;
  for (uint64_t left = in->Count(); left > 0; --left) {
    const auto bytes = ReadStreamNode(most_bytes, in, &entries);
    if (!bytes) return std::nullopt;
    most_bytes -= *bytes;
  }
  auto stream = ReadStreamTail(stored, entries.size(), in);
  if (stream) stream->entries = std::move(entries);
  return stream;
}

}  // namespace cartwheel
