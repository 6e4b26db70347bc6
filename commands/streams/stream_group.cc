#include "commands/streams/stream_group.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <set>
#include <utility>

#include "base/check.h"
#include "base/coding.h"
#include "base/text.h"
#include "values/rdb/dumped_stream.h"

namespace cartwheel {
namespace {

void WriteDot(const Dot& dot, Writer* out) {
  out->Fixed64(dot.actor.node);
  out->Fixed64(dot.actor.birth);
  out->Varint(dot.counter);
}

Dot DotFrom(Reader* in) {
  Dot dot;
  dot.actor.node = in->Fixed64();
  dot.actor.birth = in->Fixed64();
  dot.counter = in->Varint();
  return dot;
}

// In ms. A negative time from a peer would make an idle time overflow.
int64_t StoredTime(uint64_t number) { return std::max<int64_t>(static_cast<int64_t>(number), 0); }

}  // namespace

PendingEntry PendingFrom(std::string_view value) {
  Reader in(value);
  PendingEntry entry;
  entry.consumer = in.Bytes();
  entry.delivered_ms = StoredTime(in.Varint());
  entry.deliveries = in.Varint();
  entry.dot = DotFrom(&in);
  if (!in.done()) entry.turn = in.Varint();
  return entry;
}

StreamGroup::StreamGroup(const Stream& stream, std::string_view name)
    : stream_(stream), names_(name) {
  for (const Entry& version : stream_.elements().VersionsOf(names_.Itself())) {
    progress_.Join(version.value, version.dot.actor);
    exists_ = true;
  }
}

// --- the group's position

// Writes the head, too: a node that knows how far the group is must give greater ids.
void StreamGroup::Save() {
  const StreamHead head = stream_.ReadHead();
  stream_.PutHead(head);
  // Only a client puts a group beyond the stream's end, and it wants those entries skipped.
  if (last() > head.last) progress_.SkipAllToLast();
  stream_.elements().Put(names_.Itself(), progress_.Encode());
  exists_ = true;
}

void StreamGroup::Set(StreamId last, std::optional<uint64_t> entries_read) {
  stream_.RemoveAll(names_.Late());
  progress_.Clear();
  Advance(last, entries_read);
}

void StreamGroup::Advance(StreamId last, std::optional<uint64_t> entries_read) {
  const Collection& elements = stream_.elements();
  progress_.Advance({last, elements.minter(), elements.seen()}, entries_read);
  Save();
}

// Walks back from the group's position to where the earliest stranger began. Each actor's ids grow.
// So once the group knows all of an actor's writes up to an entry, it has that actor's earlier
// entries too.
std::vector<std::pair<StreamPlace, Dot>> StreamGroup::FindLate() {
  std::vector<std::pair<StreamPlace, Dot>> late;
  const std::vector<Actor> strangers = progress_.Strangers(stream_.elements().seen());
  if (strangers.empty()) return late;
  std::vector<StreamHead::Adder> adders = stream_.ReadHead().adders;
  std::erase_if(adders, [&](const StreamHead::Adder& adder) {
    return adder.since >= last() ||
           std::find(strangers.begin(), strangers.end(), adder.actor) == strangers.end();
  });
  const auto behind = IdAfter(last());
  auto at = stream_.elements().AtIdentifier(behind ? StreamEntryName({*behind, 0})
                                                   : EndOf(kStreamEntries));
  while (!adders.empty() && at.Back() && at.name().starts_with(kStreamEntries)) {
    const StreamPlace place = PlaceIn(at.name());
    std::erase_if(adders, [&](const StreamHead::Adder& adder) { return place.id <= adder.since; });
    const Dot dot = at.dot();
    const auto stranger =
        std::find_if(adders.begin(), adders.end(),
                     [&](const StreamHead::Adder& adder) { return adder.actor == dot.actor; });
    if (stranger == adders.end()) continue;
    if (!progress_.HasGot(place.id, dot)) late.emplace_back(place, dot);
    if (progress_.HasGotAllTo(place.id, dot)) adders.erase(stranger);
  }
  return late;
}

bool StreamGroup::HasNew() {
  return stream_.LastId() > last() || LateCount() > 0 || !FindLate().empty();
}

uint64_t StreamGroup::CountNew() {
  uint64_t count = stream_.CountAfter(last()) + LateCount();
  for (const auto& [place, dot] : FindLate()) {
    count += stream_.elements().Has(names_.Late(place)) ? 0 : 1;
  }
  return count;
}

// Late entries count as read, because their delivery does not raise the number.
std::optional<uint64_t> StreamGroup::EntriesReadForCopy() {
  if (!stream_.IsForked()) return entries_read();
  const uint64_t added = stream_.ReadHead().Added();
  return added - std::min(added, stream_.CountAfter(last()));
}

bool StreamGroup::HasDelivered(const StreamPlace& place) {
  return progress_.HasGot(place.id, stream_.DotOf(place)) &&
         !stream_.elements().Has(names_.Late(place));
}

void StreamGroup::CatchUp() {
  const auto late = FindLate();
  for (const auto& [place, dot] : late) PutLate(place, dot);
  if (!late.empty()) Advance(last(), entries_read());
}

void StreamGroup::PutLate(const StreamPlace& place, const Dot& dot) {
  std::string value;
  Writer out(&value);
  WriteDot(dot, &out);
  out.Flush();
  stream_.elements().Put(names_.Late(place), value);
}

void StreamGroup::Postpone(const StreamPlace& place, const Dot& dot) {
  PutLate(place, dot);
  RemovePending(place);
}

// Counts only entries that are here: an entry that was lost with its node never arrives.
uint64_t StreamGroup::LateCount() {
  uint64_t count = 0;
  ForEachIn(&stream_, names_.Late(), [&](Stream::Cursor& at) {
    count += stream_.Has(PlaceIn(at.name())) ? 1 : 0;
    return true;
  });
  return count;
}

std::vector<StreamPlace> StreamGroup::TakeLate(uint64_t most) {
  std::vector<StreamPlace> places;
  std::vector<std::string> done;
  ForEachIn(&stream_, names_.Late(), [&](Stream::Cursor& at) {
    if (places.size() == most) return false;
    const StreamPlace place = PlaceIn(at.name());
    Reader value(at.value());
    const Dot dot = DotFrom(&value);
    if (stream_.Has(place)) {
      places.push_back(place);
    } else if (!IsGone(place, dot)) {
      return true;
    }
    done.emplace_back(at.name());
    return true;
  });
  for (const std::string& name : done) stream_.elements().Remove(name);
  return places;
}

void StreamGroup::CopyFrom(StreamGroup* source) {
  progress_.Advance({source->last(), Actor(), {}}, source->EntriesReadForCopy());
  Save();
  for (const std::string& consumer : source->Consumers()) {
    PutConsumer(consumer, source->TimesOf(consumer));
  }
  source->ForEachPending(std::nullopt, {}, [&](const StreamPlace& place, PendingEntry entry) {
    entry.dot = {};
    PutPending(place, entry);
    return true;
  });
  for (const std::string& name : source->stream_.NamesOf(names_.Late())) PutLate(PlaceIn(name), {});
  for (const auto& [place, dot] : source->FindLate()) PutLate(place, {});
}

// --- consumers

std::vector<std::string> StreamGroup::Consumers() {
  std::vector<std::string> consumers;
  ForEachIn(&stream_, names_.Consumers(), [&](Stream::Cursor& at) {
    consumers.push_back(names_.ConsumerIn(at.name()));
    return true;
  });
  return consumers;
}

bool StreamGroup::HasConsumer(std::string_view consumer) {
  return stream_.elements().Has(names_.Consumer(consumer));
}

ConsumerTimes StreamGroup::TimesOf(std::string_view consumer) {
  const auto value = stream_.elements().Get(names_.Consumer(consumer));
  if (!value) return {};
  Reader in(*value);
  const int64_t seen_ms = StoredTime(in.Varint());
  return {seen_ms, in.done() ? seen_ms : StoredTime(in.Varint()) - 1};
}

void StreamGroup::PutConsumer(std::string_view consumer, const ConsumerTimes& times) {
  std::string value;
  PutVarint(&value, static_cast<uint64_t>(times.seen_ms));
  if (times.active_ms != times.seen_ms)
    PutVarint(&value, static_cast<uint64_t>(times.active_ms) + 1);
  stream_.elements().Put(names_.Consumer(consumer), value);
}

bool StreamGroup::Greet(const Execution& x, std::string_view consumer, bool is_active) {
  const bool is_new = !HasConsumer(consumer);
  PutConsumer(consumer, {x.now_ms(), is_active ? x.now_ms() : TimesOf(consumer).active_ms});
  return is_new;
}

bool StreamGroup::MustGreetIdle(const Execution& x, std::string_view consumer) {
  constexpr int64_t kGreetAgainMs = 1000;
  // An earlier home's clock may have been ahead.
  return RecordsPolls(x) && (std::abs(x.now_ms() - TimesOf(consumer).seen_ms) >= kGreetAgainMs ||
                             !HasConsumer(consumer));
}

uint64_t StreamGroup::RemoveConsumer(std::string_view consumer) {
  std::vector<StreamPlace> places;
  ForEachPending(consumer, {}, [&](const StreamPlace& place, const PendingEntry&) {
    places.push_back(place);
    return true;
  });
  // Go in name order: an insertion in the middle of a large delta would move all later elements.
  for (const StreamPlace& place : places) {
    const std::string name = names_.Pending(place);
    Remove(ListingsOf(name, consumer));
    stream_.elements().Remove(name);
  }
  stream_.RemoveAll(names_.PendingOf(consumer));
  stream_.elements().Remove(names_.Consumer(consumer));
  return places.size();
}

// --- pending entries

std::optional<PendingEntry> StreamGroup::Pending(const StreamPlace& place) {
  const auto value = stream_.elements().Get(names_.Pending(place));
  if (!value) return std::nullopt;
  return PendingFrom(*value);
}

// Two sides of a network partition may have given the entry to two consumers, or released it.
StreamGroup::Listings StreamGroup::ListingsOf(std::string_view name,
                                              std::optional<std::string_view> but) {
  Listings names;
  const StreamPlace place = PlaceIn(name);
  for (const Entry& version : stream_.elements().VersionsOf(name)) {
    const PendingEntry entry = PendingFrom(version.value);
    if (entry.is_released()) {
      names.push_back(names_.Released(entry.turn, place));
    } else if (entry.consumer != but) {
      names.push_back(names_.PendingOf(entry.consumer, place));
    }
  }
  return names;
}

void StreamGroup::Remove(const Listings& listings) {
  for (const std::string& name : listings) stream_.elements().Remove(name);
}

bool StreamGroup::IsGone(const StreamPlace& place, const Dot& dot) {
  if (stream_.Has(place)) return false;
  return dot.counter == 0 || stream_.elements().seen().Contains(dot);
}

// Always write both elements together, so that neither survives an XACK on another node alone.
void StreamGroup::PutPending(const StreamPlace& place, const PendingEntry& entry) {
  std::string value;
  Writer out(&value);
  out.Bytes(entry.consumer);
  out.Varint(static_cast<uint64_t>(entry.delivered_ms));
  out.Varint(entry.deliveries);
  WriteDot(entry.dot.counter != 0 ? entry.dot : stream_.DotOf(place), &out);
  if (entry.is_released()) out.Varint(entry.turn);
  out.Flush();
  // A first delivery has no listings. Then one search serves this look and the Put.
  const std::string name = names_.Pending(place);
  Remove(ListingsOf(
      name, entry.is_released() ? std::nullopt : std::optional<std::string_view>(entry.consumer)));
  stream_.elements().Put(name, value);
  stream_.elements().Put(entry.is_released() ? names_.Released(entry.turn, place)
                                             : names_.PendingOf(entry.consumer, place));
}

void StreamGroup::Release(const StreamPlace& place, uint64_t deliveries, const Dot& dot) {
  CHECK(exists_);
  auto at = stream_.elements().AtIdentifier(EndOf(names_.Released()));
  const uint64_t last_turn = at.Back() ? names_.TurnIn(at.name()) : 0;
  PutPending(place, {{}, 0, deliveries, dot, std::min(last_turn, UINT64_MAX - 1) + 1});
}

std::vector<StreamPlace> StreamGroup::FindReleased(uint64_t most, uint64_t most_looks) {
  std::vector<StreamPlace> places;
  ForEachIn(&stream_, names_.Released(), [&](Stream::Cursor& at) {
    const StreamPlace place = PlaceIn(at.name());
    const uint64_t turn = names_.TurnIn(at.name());
    // The other side of a network partition may have claimed or released it later.
    const auto entry = Pending(place);
    if (entry && entry->turn == turn && stream_.Has(place)) places.push_back(place);
    return places.size() < most && --most_looks > 0;
  });
  return places;
}

bool StreamGroup::HasReleased() {
  constexpr uint64_t kMostLooks = 32;
  return !FindReleased(1, kMostLooks).empty();
}

StreamGroup::Claimable StreamGroup::FindClaimable(int64_t now_ms, int64_t least_idle_ms,
                                                  uint64_t most) {
  CHECK(most > 0 && least_idle_ms >= 0);
  Claimable found{FindReleased(most, UINT64_MAX)};
  const uint64_t left = most - found.places.size();
  if (left == 0) return found;
  std::set<std::pair<int64_t, StreamPlace>> oldest;
  ForEachIn(&stream_, names_.Pending(), [&](Stream::Cursor& at) {
    const PendingEntry entry = PendingFrom(at.value());
    if (entry.is_released()) return true;
    const int64_t idle_ms = std::max<int64_t>(now_ms - entry.delivered_ms, 0);
    if (idle_ms < least_idle_ms) {
      found.wait_ms = std::min(found.wait_ms, least_idle_ms - idle_ms);
    } else if (oldest.size() < left || entry.delivered_ms < oldest.rbegin()->first) {
      const StreamPlace place = PlaceIn(at.name());
      if (stream_.Has(place)) oldest.emplace(entry.delivered_ms, place);
      if (oldest.size() > left) oldest.erase(std::prev(oldest.end()));
    }
    return true;
  });
  for (const auto& [delivered_ms, place] : oldest) found.places.push_back(place);
  return found;
}

bool StreamGroup::RemovePending(const StreamPlace& place) {
  const std::string name = names_.Pending(place);
  const Listings listings = ListingsOf(name);
  const bool was_pending = stream_.elements().Remove(name);
  Remove(listings);
  return was_pending;
}

std::vector<StreamPlace> StreamGroup::PendingAt(StreamId id) {
  std::vector<StreamPlace> places;
  ptrdiff_t owned = 0;
  ForEachPending(std::nullopt, {id, id}, [&](const StreamPlace& place, const PendingEntry& entry) {
    places.insert(entry.is_released() ? places.end() : places.begin() + owned++, place);
    return true;
  });
  return places;
}

bool RecordsPolls(const Execution& x) { return x.workspace()->room() != Workspace::Room::kNone; }

bool IsStrayConsumer(StreamGroup* group, std::string_view consumer) {
  return group->HasConsumer(consumer) && !group->stream().elements().Has(StreamHeadName());
}

bool AffordsPending(Execution& x, const KeyName& key, uint64_t count, size_t name_bytes) {
  // Consumers must be able to work off a stream that is full.
  constexpr uint64_t kAlwaysFitsBytes = 1 << 20;
  const uint64_t bytes = count * PendingBytes(name_bytes);
  if (bytes > kAlwaysFitsBytes && !x.HasRoomFor(x.StoredBytes(key) + bytes)) return false;
  return x.Affords(2 * count * kWriteElementWork + bytes);
}

bool MayBePending(Stream* stream, StreamId id) {
  auto at = stream->At(kStreamGroups);
  while (!at.AtEnd() && at.name().starts_with(kStreamGroups)) {
    const GroupNames names(GroupNames::GroupIn(at.name()));
    if (!at.name().starts_with(names.All())) return true;  // a malformed name from a peer
    at = stream->elements().AtIdentifier(names.Pending({id, 0}));
    if (at.AtEnd()) return false;
    const std::string_view name = at.name();
    if (!name.starts_with(names.All())) continue;
    if (name.starts_with(names.Pending())) return true;  // this id, or a later one
    at = stream->elements().AtIdentifier(EndOf(names.All()));
  }
  return false;
}

std::vector<std::string> GroupsOf(Stream* stream) {
  std::vector<std::string> groups;
  auto at = stream->At(kStreamGroups);
  while (!at.AtEnd() && at.name().starts_with(kStreamGroups)) {
    std::string group = GroupNames::GroupIn(at.name());
    const GroupNames names(group);
    if (at.name() == names.Itself()) groups.push_back(std::move(group));
    // A malformed name from a peer may stand behind the end of its group.
    const std::string next = std::max(EndOf(names.All()), std::string(at.name()) + '\0');
    at = stream->elements().AtIdentifier(next);
  }
  return groups;
}

std::string_view GroupNamedIn(std::span<const std::string_view> words) {
  std::string_view group;
  for (size_t index = 1, end = FirstStreamOf(words); index + 2 < end; ++index) {
    if (!EqualsIgnoreCase(words[index], "GROUP")) continue;
    group = words[index + 1];
    index += 2;
  }
  return group;
}

bool AsksToBlock(std::span<const std::string_view> words) {
  for (size_t index = 1, end = FirstStreamOf(words); index < end; ++index) {
    if (EqualsIgnoreCase(words[index], "BLOCK")) return true;
    if (EqualsIgnoreCase(words[index], "GROUP")) index += 2;
  }
  return false;
}

void RefuseGroup(Execution& x) {
  x.Error(fmt::format("NOGROUP No such key '{}' or consumer group '{}'", x.word(1), x.word(2)));
}

void RefuseNamedGroup(Execution& x) {
  x.Error(
      fmt::format("NOGROUP No such consumer group '{}' for key name '{}'", x.word(3), x.word(2)));
}

void RefuseSubcommand(Execution& x) {
  const std::string_view container = x.name().substr(0, x.name().find('|'));
  x.Error(fmt::format("ERR unknown subcommand or wrong number of arguments for '{}'. Try {} HELP.",
                      Shown(x.word(1)), UpperCase(container)));
}

}  // namespace cartwheel
