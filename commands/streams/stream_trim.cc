#include "commands/streams/stream_trim.h"

#include <algorithm>

#include "base/text.h"

namespace cartwheel {
namespace {

// The number of entries in the whole nodes that Redis would remove. Each node holds `node_entries`
// entries, in the order in which they were added.
uint64_t WholeNodes(uint64_t doomed, uint64_t length, uint64_t node_entries, uint64_t most_removed,
                    uint64_t added) {
  if (node_entries == 0) node_entries = UINT64_MAX;
  const uint64_t gone = std::max(added, length) - length;
  uint64_t removed = 0;
  uint64_t node = node_entries - gone % node_entries;
  while (true) {
    node = std::min(node, length - removed);
    const bool fits = most_removed == 0 || removed + node <= most_removed;
    if (node == 0 || removed + node > doomed || !fits) return removed;
    removed += node;
    node = node_entries;
  }
}

class TrimParser {
 public:
  explicit TrimParser(Execution& x, bool adds) : x_(x), adds_(adds) {}

  std::optional<StreamTrimOptions> Parse() {
    while (index_ < x_.word_count() && !(adds_ && IsId())) {
      if (!ParseOption()) return std::nullopt;
    }
    options_.next = index_;
    if (!Check()) return std::nullopt;
    return options_;
  }

 private:
  bool Fail(std::string_view line) {
    x_.Error(line);
    return false;
  }
  bool Is(std::string_view option) const { return EqualsIgnoreCase(x_.word(index_), option); }
  bool HasValue() const { return index_ + 1 < x_.word_count(); }
  // Only one such word is an option.
  std::optional<References> NewReferences() const {
    return has_references_ ? std::nullopt : ReferencesNamed(x_.word(index_));
  }
  // The first word of XADD that is not an option is the id.
  bool IsId() const {
    if (x_.word(index_) == "*") return true;
    const bool takes_value = Is("MAXLEN") || Is("MINID") || Is("LIMIT");
    return !Is("NOMKSTREAM") && !(takes_value && HasValue()) && !NewReferences();
  }

  bool ParseOption() {
    StreamTrim& trim = options_.trim;
    if (Is("NOMKSTREAM") && adds_) {
      options_.must_exist = true;
      ++index_;
      return true;
    }
    if (const auto references = NewReferences()) {
      trim.references = *references;
      has_references_ = true;
      ++index_;
      return true;
    }
    if (!HasValue()) return Fail("ERR syntax error");
    if (Is("MAXLEN")) {
      if (!BeginLimit(StreamTrim::Limit::kLength)) return false;
      const auto most = IntegerOrError(x_, x_.word(index_++));
      if (!most) return false;
      if (*most < 0) return Fail("ERR The MAXLEN argument must be >= 0.");
      trim.most = static_cast<uint64_t>(*most);
      return true;
    }
    if (Is("MINID")) {
      if (!BeginLimit(StreamTrim::Limit::kId)) return false;
      const auto from = ReadStreamId(x_, x_.word(index_++));
      trim.from = from.value_or(StreamId());
      return from.has_value();
    }
    if (!Is("LIMIT")) return Fail("ERR syntax error");
    const auto most = IntegerOrError(x_, x_.word(index_ + 1));
    if (!most) return false;
    if (*most < 0) return Fail("ERR The LIMIT argument must be >= 0.");
    most_removed_ = static_cast<uint64_t>(*most);
    index_ += 2;
    return true;
  }

  // Reads MAXLEN or MINID, and an optional "~" or "=" after it.
  bool BeginLimit(StreamTrim::Limit by) {
    if (options_.trim.by != StreamTrim::Limit::kNone) {
      return Fail("ERR syntax error, MAXLEN and MINID options at the same time are not compatible");
    }
    options_.trim.by = by;
    ++index_;
    if (!HasValue()) return true;
    options_.trim.roughly = x_.word(index_) == "~";
    if (options_.trim.roughly || x_.word(index_) == "=") ++index_;
    return true;
  }

  bool Check() {
    StreamTrim& trim = options_.trim;
    if (trim.by == StreamTrim::Limit::kNone) {
      if (most_removed_.value_or(0) != 0) {
        return Fail(
            "ERR syntax error, LIMIT cannot be used without specifying a trimming strategy");
      }
      if (!adds_) {
        return Fail("ERR syntax error, XTRIM must be called with a trimming strategy");
      }
    }
    if (most_removed_ && !trim.roughly) {
      return Fail("ERR syntax error, LIMIT cannot be used without the special ~ option");
    }
    // Without a LIMIT Redis stops after a hundred nodes.
    const uint64_t nodes = 100 * x_.settings().values.stream_node_max_entries;
    const uint64_t usual = nodes == 0 ? 10000 : std::min<uint64_t>(nodes, 1000000);
    if (trim.roughly) trim.most_removed = most_removed_.value_or(usual);
    return true;
  }

  Execution& x_;
  const bool adds_;
  size_t index_ = 2;
  bool has_references_ = false;
  StreamTrimOptions options_;
  std::optional<uint64_t> most_removed_;
};

uint64_t CountTrimmed(const StreamTrim& trim, uint64_t node_entries, Stream* stream,
                      const StreamHead* head = nullptr) {
  if (trim.by == StreamTrim::Limit::kLength && stream->elements().Count() <= trim.most) return 0;
  const uint64_t length = stream->Length();
  uint64_t doomed = length - std::min(length, trim.most);
  if (trim.by == StreamTrim::Limit::kId) {
    auto first = stream->elements().AtIdentifier(StreamEntryName({trim.from, 0}));
    doomed = first.rank() - stream->At(kStreamEntries).rank();
  }
  if (!trim.roughly || doomed == 0) return doomed;
  if (trim.references == References::kKeep) {
    const uint64_t added = head != nullptr ? head->Added() : stream->ReadHead().Added();
    return WholeNodes(doomed, length, node_entries, trim.most_removed, added);
  }
  return trim.most_removed == 0 ? doomed : std::min(doomed, trim.most_removed);
}

[[gnu::noinline]] uint64_t WorkWithReferences(const StreamTrim& trim, Stream* stream) {
  StreamReferences references(*stream, trim.references);
  const uint64_t deletable = stream->Length() - stream->CountAfter(references.last_deletable());
  const uint64_t looks = CountTrimmed(trim, 0, stream) + references.MostSpared();
  return std::min(deletable, looks) * references.WorkOfEach();
}

// Removes up to `most` entries. With MAXLEN, later entries go in the place of spared ones.
[[gnu::noinline]] uint64_t TrimWithReferences(const StreamTrim& trim, uint64_t most,
                                              Stream* stream) {
  if (most == 0) return 0;
  StreamReferences references(*stream, trim.references);
  std::vector<StreamPlace> places;
  ForEachIn(stream, kStreamEntries, [&](Stream::Cursor& at) {
    const StreamPlace place = PlaceIn(at.name());
    const bool may_stay = trim.by == StreamTrim::Limit::kId && place.id >= trim.from;
    if (may_stay || place.id > references.last_deletable()) return false;
    if (!references.Spares(place)) places.push_back(place);
    return places.size() < most;
  });
  for (const StreamPlace& place : places) {
    stream->Remove(place);
    references.NoteDeleted(place.id);
  }
  return places.size();
}

}  // namespace

bool AffordsTrim(Execution& x, const StreamTrim& trim, Stream* stream) {
  constexpr uint64_t kFewEntries = 1000;
  if (trim.by == StreamTrim::Limit::kNone) return true;
  if (stream->elements().Count() <= trim.most + kFewEntries) return true;
  if (trim.references != References::kKeep) return x.Affords(WorkWithReferences(trim, stream));
  return x.Affords(CountTrimmed(trim, x.settings().values.stream_node_max_entries, stream) *
                   kWriteElementWork);
}

uint64_t TrimStream(const StreamTrim& trim, uint64_t node_entries, Stream* stream,
                    const StreamHead* head) {
  if (trim.by == StreamTrim::Limit::kNone) return 0;
  const uint64_t doomed = CountTrimmed(trim, node_entries, stream, head);
  if (doomed == 0) return 0;
  if (trim.references != References::kKeep) return TrimWithReferences(trim, doomed, stream);
  stream->RemoveFirst(doomed);
  return doomed;
}

std::optional<StreamTrimOptions> ReadTrimOptions(Execution& x, bool adds) {
  return TrimParser(x, adds).Parse();
}

}  // namespace cartwheel
