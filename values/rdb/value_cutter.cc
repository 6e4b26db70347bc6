#include "values/rdb/value_cutter.h"

#include <algorithm>
#include <map>
#include <utility>

#include "values/rdb/dump_writer.h"

namespace cartwheel {
namespace {

// An element counts as this many bytes more than it has. That bounds the elements of a part.
constexpr uint64_t kCutElementBytes = 64;

// What the elements of one part add up to.
struct PartTally {
  uint64_t bytes = 0;
  uint64_t elements = 0;
  uint64_t lasting = 0;  // without a deadline
  int64_t latest_ms = 0;

  void Add(const DumpedElement& element) {
    bytes += kCutElementBytes + element.name.size() + element.value.size();
    ++elements;
    if (element.expires_at_ms == 0) ++lasting;
    latest_ms = std::max(latest_ms, element.expires_at_ms);
  }
};

}  // namespace

ValueCutter::ValueCutter(ModuleValue value, const RdbLimits& limits)
    : form_{kDumpedModule, value.type, kDumpVersion}, limits_(limits), module_(std::move(value)) {}

Result<void> ValueCutter::Next(RdbInput* input, const HashTemplates& templates, ValuePart* part) {
  *part = {.type = form_.type, .dump = {}, .is_first = !begun_, .position = position_};
  if (form_.type == DumpedType::kString) return CutString(input, part);
  if (IsOfModule(form_.type)) {
    CutModule(part);
    return {};
  }
  if (form_.item == StoredForm::Item::kCompact) return CutCompactHash(input, templates, part);
  if (!std::exchange(begun_, true)) {
    const auto read = input->Take([this](DumpReader* in) {
      head_ = ReadItemsHead(form_, in);
      return true;
    });
    if (!read) return std::unexpected(read.error());
    if (auto fits = input->Expect(head_.items); !fits) return fits;
  }
  return form_.type == DumpedType::kStream ? CutStream(input, part) : CutElements(input, part);
}

Result<void> ValueCutter::CutString(RdbInput* input, ValuePart* part) const {
  const auto bytes = input->Take([](DumpReader* in) {
    std::string room;
    in->String(&room);
    return true;
  });
  if (!bytes) return std::unexpected(bytes.error());
  DumpWriter out(form_.stored);
  out.Reserve(bytes->size());
  out.Raw(*bytes);
  part->dump = out.Finish();
  return {};
}

// A filter's position counts bytes. A document has one part.
void ValueCutter::CutModule(ValuePart* part) {
  const std::string_view bytes = module_.bytes;
  DumpWriter out(kDumpedModule);
  if (form_.type == DumpedType::kJson) {
    const auto write = [&](uint64_t, uint64_t) { out.Raw(bytes); };
    WriteJsonValue(bytes.size(), write, &out);
  } else {
    const std::string_view piece = bytes.substr(position_, limits_.part_bytes);
    WriteBloomPart(module_.chain, module_.offset + position_, piece, &out);
    part->end = position_ += piece.size();
    part->is_last = position_ == bytes.size();
  }
  begun_ = true;
  part->dump = out.Finish();
}

// The items go into the part as they stand in the file.
Result<void> ValueCutter::CutElements(RdbInput* input, ValuePart* part) {
  std::string items;
  ItemsHead head{0, head_.earliest_ms};
  PartTally tally;
  SeenNames names;
  const auto visit = [&](const DumpedElement& element) {
    tally.Add(element);
    return form_.type == DumpedType::kList || names.Add(element.name);
  };
  for (; head_.items > 0 && tally.bytes < limits_.part_bytes; --head_.items) {
    const uint64_t known = tally.elements;
    const auto item = input->Take([&](DumpReader* in) { return WalkItem(form_, head, in, visit); });
    if (!item) return std::unexpected(item.error());
    if (tally.elements == known) continue;
    items.append(*item);
    ++head.items;
  }
  position_ += tally.lasting;
  part->end = position_;
  part->may_have_deadlines = form_.deadline != StoredForm::Deadline::kNone;
  part->is_last = head_.items == 0;
  part->has_deadlines = tally.lasting < tally.elements;
  part->over_at_ms = tally.lasting == 0 ? tally.latest_ms : 0;
  if (tally.elements == 0) return {};
  DumpWriter out(form_.stored);
  WriteItemsHead(form_, head, &out);
  out.Reserve(items.size());
  out.Raw(items);
  part->dump = out.Finish(form_.version);
  return {};
}

// The parts are those of a plain hash.
Result<void> ValueCutter::CutCompactHash(RdbInput* input, const HashTemplates& templates,
                                         ValuePart* part) {
  begun_ = true;
  CompactHash& hash =
      compact_hash_ ? *compact_hash_ : compact_hash_.emplace(form_.stored, limits_.most_bytes);
  DumpWriter fields;
  PartTally tally;
  const auto visit = [&](const DumpedElement& field) {
    tally.Add(field);
    fields.String(field.name);
    fields.String(field.value);
    return true;
  };
  while (!hash.done() && tally.bytes < limits_.part_bytes) {
    const auto item =
        input->Take([&](DumpReader* in) { return hash.WalkItem(templates, in, visit); });
    if (!item) return std::unexpected(hash.failure().value_or(item.error()));
  }
  part->end = position_ += tally.elements;
  part->is_last = hash.done();
  DumpWriter out(kDumpedHash);
  out.Count(tally.elements);
  out.Raw(fields.Take());
  part->dump = out.Finish();
  return {};
}

Result<void> ValueCutter::CutStream(RdbInput* input, ValuePart* part) {
  DumpedStream piece;
  if (auto read = ReadEntries(input, &piece); !read) return read;
  if (head_.items == 0 && !tail_) {
    const auto read = input->Take([this](DumpReader* in) {
      tail_ = ReadStreamTail(form_.stored, position_, in);
      return tail_.has_value();
    });
    if (!read) return std::unexpected(read.error());
  }
  piece.last = tail_ ? tail_->last : last_entry_.value_or(StreamId());
  piece.added = tail_ ? tail_->added : position_;
  if (tail_) {
    piece.max_deleted = tail_->max_deleted;
    TakeGroups(*tail_, &piece);
  }
  part->end = position_;
  part->is_last = tail_ && group_ == tail_->groups.size();
  const uint8_t stored = std::min(form_.stored, kDumpedActiveStream);
  DumpWriter out(stored);
  WriteStream(piece, &out, stored);
  part->dump = out.Finish(std::min(form_.version, kActiveStreamVersion));
  return {};
}

Result<void> ValueCutter::ReadEntries(RdbInput* input, DumpedStream* piece) {
  std::vector<DumpedStream::Entry>& entries = piece->entries;
  for (uint64_t bytes = 0; head_.items > 0 && bytes < limits_.part_bytes; --head_.items) {
    const auto read = input->Take([&](DumpReader* in) {
      const auto node_bytes = ReadStreamNode(limits_.most_bytes, in, &entries);
      bytes += node_bytes.value_or(0);
      return node_bytes && (entries.empty() || last_entry_ < entries.front().id);
    });
    if (!read) return std::unexpected(read.error());
  }
  if (!entries.empty()) last_entry_ = entries.back().id;
  position_ += entries.size();
  return {};
}

// A part names each group that it touches, and each consumer that owns one of its pending entries.
void ValueCutter::TakeGroups(const DumpedStream& tail, DumpedStream* piece) {
  uint64_t bytes = RestoredBytes(*piece);
  while (group_ < tail.groups.size() && bytes < limits_.part_bytes) {
    const DumpedStream::Group& from = tail.groups[group_];
    piece->groups.push_back({from.name, from.last, from.entries_read, {}, {}});
    DumpedStream::Group& to = piece->groups.back();
    std::map<size_t, size_t> indices;
    const auto take_consumer = [&](size_t consumer) {
      const auto [at, is_new] = indices.emplace(consumer, to.consumers.size());
      if (is_new) to.consumers.push_back(from.consumers[consumer]);
      bytes += PendingBytes(from.name.size() + from.consumers[consumer].name.size());
      return at->second;
    };
    while (consumer_ < from.consumers.size() && bytes < limits_.part_bytes) {
      take_consumer(consumer_++);
    }
    while (pending_ < from.pending.size() && bytes < limits_.part_bytes) {
      DumpedStream::Pending& pending = to.pending.emplace_back(from.pending[pending_++]);
      pending.consumer = take_consumer(pending.consumer);
    }
    if (consumer_ < from.consumers.size() || pending_ < from.pending.size()) return;
    bytes += PendingBytes(from.name.size());
    ++group_;
    consumer_ = pending_ = 0;
  }
}

}  // namespace cartwheel
