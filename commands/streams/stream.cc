#include "commands/streams/stream.h"

#include <algorithm>

#include "base/coding.h"

namespace cartwheel {
namespace {

constexpr char kForkedStreamMark = 1;

void WriteStreamId(StreamId id, Writer* out) {
  out->Varint(id.ms);
  out->Varint(id.sequence);
}

StreamId StreamIdFrom(Reader* in) {
  const uint64_t ms = in->Varint();
  return {ms, in->Varint()};
}

void JoinAdder(const StreamHead::Adder& adder, StreamHead* head) {
  for (StreamHead::Adder& known : head->adders) {
    if (known.actor != adder.actor) continue;
    known.since = std::min(known.since, adder.since);
    known.count = std::max(known.count, adder.count);
    return;
  }
  head->adders.push_back(adder);
}

void JoinHead(std::string_view value, StreamHead* head) {
  Reader in(value);
  head->last = std::max(head->last, StreamIdFrom(&in));
  head->max_deleted = std::max(head->max_deleted, StreamIdFrom(&in));
  while (in.ok() && !in.done()) {
    if (in.rest().size() == 1) {
      head->is_forked |= in.Byte() == kForkedStreamMark;
      return;
    }
    StreamHead::Adder adder;
    adder.actor.node = in.Fixed64();
    adder.actor.birth = in.Fixed64();
    adder.since = StreamIdFrom(&in);
    adder.count = in.Varint();
    JoinAdder(adder, head);
  }
}

void WriteEntry(ReplyWriter reply, StreamId id, std::string_view value, size_t more = 0) {
  size_t texts = 0;
  for (Reader in(value); !in.done(); ++texts) {
    in.Bytes();
    if (!in.ok()) break;
  }
  reply.Array(2 + more);
  reply.Bulk(FormatStreamId(id));
  reply.Array(texts);
  Reader in(value);
  for (; texts > 0; --texts) reply.Bulk(in.Bytes());
}

// The context has no gap if only an actor's last events are missing. But covers name them.
bool LacksCoveredEvents(const Object& object) {
  return object.elements && !object.elements->CoversNothing() &&
         !(object.context.Covers(object.elements->covers()) &&
           object.context.Covers(object.elements->cover));
}

// One end of a range.
struct RangeEnd {
  StreamId id;
  bool open = false;
};

std::optional<RangeEnd> ParseRangeEnd(std::string_view word, uint64_t sequence) {
  if (word == "-") return RangeEnd{{}, false};
  if (word == "+") return RangeEnd{kLastStreamId, false};
  const bool open = word.size() > 1 && word.front() == '(';
  const auto id = ParseStreamId(open ? word.substr(1) : word, sequence);
  if (!id) return std::nullopt;
  return RangeEnd{*id, open};
}

}  // namespace

// --- the head

const StreamHead::Adder* StreamHead::Find(const Actor& actor) const {
  for (const Adder& adder : adders) {
    if (adder.actor == actor) return &adder;
  }
  return nullptr;
}

uint64_t StreamHead::Added() const {
  uint64_t sum = 0;
  for (const Adder& adder : adders) sum += adder.count;
  return sum;
}

// A merge takes each adder's highest count, so a count that moved to another adder would count
// twice. The surplus belongs to no node: two sides that set the same number then agree.
void StreamHead::SetAdded(uint64_t count) {
  for (Adder& adder : adders) {
    adder.count = std::min(adder.count, count);
    count -= adder.count;
  }
  if (count == 0) return;
  const Adder* const nobody = Find(Actor());
  JoinAdder({Actor(), last, count + (nobody != nullptr ? nobody->count : 0)}, this);
}

void StreamHead::Grow(const Actor& actor, StreamId id) {
  if (Find(actor) == nullptr) adders.push_back({actor, last});
  for (Adder& adder : adders) adder.count += adder.actor == actor ? 1 : 0;
  last = id;
}

StreamHead Stream::ReadHead() {
  StreamHead head;
  size_t versions = 0;
  for (const Entry& version : elements_->VersionsOf(StreamHeadName())) {
    JoinHead(version.value, &head);
    ++versions;
  }
  if (forks_.are_recorded && ShowsFork(versions)) head.is_forked = true;
  head.last = std::max(head.last, LastId());
  return head;
}

void Stream::PutHead(const StreamHead& head) {
  std::string value;
  Writer out(&value);
  WriteStreamId(head.last, &out);
  WriteStreamId(head.max_deleted, &out);
  for (const StreamHead::Adder& adder : head.adders) {
    out.Fixed64(adder.actor.node);
    out.Fixed64(adder.actor.birth);
    WriteStreamId(adder.since, &out);
    out.Varint(adder.count);
  }
  if (head.is_forked) out.Byte(kForkedStreamMark);
  out.Flush();
  elements_->Put(StreamHeadName(), value);
}

// Each XADD and each move of a group writes the head. So two such writes that did not know of each
// other leave two versions. A missing event is still on its way, or lost.
bool Stream::ShowsFork(size_t head_versions) const {
  return head_versions > 1 || forks_.lacks_events || !elements_->seen().cloud().empty();
}

bool Stream::IsForked() {
  return ReadHead().is_forked || ShowsFork(elements_->VersionsOf(StreamHeadName()).size());
}

// --- entries

// The entries are the last elements, unless a peer has sent a malformed name.
Stream::Cursor Stream::BehindEntries() {
  Cursor at = elements_->End();
  if (!at.Back() || at.name().substr(0, 1) <= kStreamEntries) return elements_->End();
  return elements_->AtIdentifier(EndOf(kStreamEntries));
}

uint64_t Stream::Length() { return BehindEntries().rank() - At(kStreamEntries).rank(); }

uint64_t Stream::CountAfter(StreamId id) {
  const auto next = IdAfter(id);
  if (!next) return 0;
  const uint64_t before = elements_->AtIdentifier(StreamEntryName({*next, 0})).rank();
  return BehindEntries().rank() - before;
}

StreamId Stream::FirstId() {
  auto at = At(kStreamEntries);
  return at.AtEnd() ? StreamId() : PlaceIn(at.name()).id;
}

StreamId Stream::LastId() {
  Cursor at = elements_->End();
  std::string_view name = at.Back() ? at.name() : "";
  if (name.substr(0, 1) > kStreamEntries) {
    at = BehindEntries();
    name = at.Back() ? at.name() : "";
  }
  return name.starts_with(kStreamEntries) ? PlaceIn(name).id : StreamId();
}

void Stream::Add(const StreamPlace& place, std::span<const std::string_view> fields) {
  std::string value;
  Writer out(&value);
  for (const std::string_view text : fields) out.Bytes(text);
  out.Flush();
  elements_->Put(StreamEntryName(place), value);
}

Dot Stream::DotOf(const StreamPlace& place) {
  const auto versions = elements_->VersionsOf(StreamEntryName(place));
  return versions.empty() ? Dot() : versions.front().dot;
}

std::vector<StreamPlace> Stream::PlacesOf(StreamId id) {
  std::vector<StreamPlace> places;
  for (auto at = elements_->AtIdentifier(StreamEntryName({id, 0})); !at.AtEnd(); at.Next()) {
    const StreamPlace place = PlaceIn(at.name());
    if (place.id != id) break;
    places.push_back(place);
  }
  return places;
}

std::vector<StreamPlace> Stream::PlacesFrom(StreamId id, uint64_t count) {
  std::vector<StreamPlace> places;
  auto at = elements_->AtIdentifier(StreamEntryName({id, 0}));
  for (; !at.AtEnd() && at.name().starts_with(kStreamEntries); at.Next()) {
    const StreamPlace place = PlaceIn(at.name());
    if (count > 0 && places.size() >= count && place.id != places.back().id) break;
    places.push_back(place);
  }
  return places;
}

void Stream::RemoveFirst(uint64_t count) {
  std::vector<std::string> names;
  for (auto at = At(kStreamEntries); !at.AtEnd() && names.size() < count; at.Next()) {
    names.emplace_back(at.name());
  }
  for (const std::string& name : names) elements_->Remove(name);
}

std::vector<StreamPlace> Stream::Write(ReplyWriter reply, const StreamRange& range, uint64_t count,
                                       bool backwards, std::vector<Dot>* dots) {
  std::vector<StreamPlace> places;
  const auto visit = [&](Cursor& at) {
    const std::string_view name = at.name();
    if (!name.starts_with(kStreamEntries)) return false;
    const StreamPlace place = PlaceIn(name);
    if (backwards ? place.id < range.from : place.id > range.to) return false;
    if (count > 0 && places.size() >= count && place.id != places.back().id) return false;
    WriteEntry(reply, place.id, at.value());
    places.push_back(place);
    if (dots != nullptr) dots->push_back(at.dot());
    return true;
  };
  if (backwards) {
    const auto behind = IdAfter(range.to);
    auto at =
        elements_->AtIdentifier(behind ? StreamEntryName({*behind, 0}) : EndOf(kStreamEntries));
    while (at.Back() && visit(at)) continue;
  } else {
    auto at = elements_->AtIdentifier(StreamEntryName({range.from, 0}));
    for (; !at.AtEnd() && visit(at); at.Next()) continue;
  }
  return places;
}

void Stream::WriteArray(ReplyWriter reply, const StreamRange& range, uint64_t count,
                        bool backwards) {
  std::string entries;
  reply.Array(Write(ReplyWriter(&entries, reply.version()), range, count, backwards).size());
  reply.out()->append(entries);
}

void Stream::WriteOne(ReplyWriter reply, const StreamPlace& place, size_t more) {
  WriteEntry(reply, place.id, elements_->Get(StreamEntryName(place)).value_or(std::string_view()),
             more);
}

// --- elements by a prefix of their names

uint64_t Stream::CountOf(std::string_view prefix) {
  return elements_->AtIdentifier(EndOf(prefix)).rank() - At(prefix).rank();
}

std::vector<std::string> Stream::NamesOf(std::string_view prefix) {
  std::vector<std::string> names;
  ForEachIn(this, prefix, [&](Cursor& at) {
    names.emplace_back(at.name());
    return true;
  });
  return names;
}

void Stream::RemoveAll(std::string_view prefix) {
  for (const std::string& name : NamesOf(prefix)) elements_->Remove(name);
}

// --- words

Stream OpenStream(Execution& x, const KeyName& key) {
  Collection& elements = x.Open(key, ElementKind::kStream);
  const Workspace::Entry* const entry = x.workspace()->FindAdded(key);
  return {&elements,
          {.are_recorded = true,
           .lacks_events = entry != nullptr && LacksCoveredEvents(entry->object)}};
}

std::optional<StreamId> ReadStreamId(Execution& x, std::string_view word) {
  const auto id = ParseStreamId(word);
  if (!id) x.Error(kInvalidStreamId);
  return id;
}

std::optional<std::vector<StreamId>> ReadStreamIds(Execution& x,
                                                   std::span<const std::string_view> words) {
  std::vector<StreamId> ids;
  for (const std::string_view word : words) {
    const auto id = ReadStreamId(x, word);
    if (!id) return std::nullopt;
    ids.push_back(*id);
  }
  return ids;
}

std::optional<StreamRange> ReadStreamRange(Execution& x, std::string_view from,
                                           std::string_view to) {
  const auto fail = [&x](std::string_view line) {
    x.Error(line);
    return std::nullopt;
  };
  const auto first = ParseRangeEnd(from, 0);
  if (!first) return fail(kInvalidStreamId);
  const auto begin = first->open ? IdAfter(first->id) : first->id;
  if (!begin) return fail("ERR invalid start ID for the interval");
  const auto last = ParseRangeEnd(to, UINT64_MAX);
  if (!last) return fail(kInvalidStreamId);
  const auto end = last->open ? IdBefore(last->id) : last->id;
  if (!end) return fail("ERR invalid end ID for the interval");
  return StreamRange{*begin, *end};
}

std::optional<int64_t> IntegerOrError(Execution& x, std::string_view word, std::string_view error) {
  const auto number = ParseInteger(word);
  if (!number) x.Error(error);
  return number;
}

}  // namespace cartwheel
