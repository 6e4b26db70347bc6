#include "commands/streams/stream_progress.h"

#include <algorithm>
#include <utility>

#include "base/coding.h"
#include "base/sort.h"
#include "storage/collection/element.h"

namespace cartwheel {
namespace {

constexpr Actor kAllActors{UINT64_MAX, UINT64_MAX};

}  // namespace

void StreamProgress::Join(std::string_view value, const Actor& minter) {
  Reader in(value);
  const uint64_t read = in.Varint();
  entries_read_.reset();
  if (++versions_ == 1 && read > 0) entries_read_ = read - 1;
  ActorIndex actors;
  if (!actors.Decode(&in)) return;
  StreamId skipped;
  while (in.ok() && !in.done()) {
    Reach reach;
    reach.last.ms = in.Varint();
    reach.last.sequence = in.Varint();
    const uint64_t writer = in.Varint();
    if (writer >= actors.size() || !DecodeRuns(&in, actors, &reach.seen)) break;
    if (actors[writer] == kAllActors) {
      skipped = reach.last;
      continue;
    }
    reach.writer = actors[writer] == Actor() ? minter : actors[writer];
    reaches_.push_back(std::move(reach));
  }
  skipped_ = versions_ == 1 ? skipped : std::min(skipped_, skipped);
  StableSort(&reaches_, [](const Reach& a, const Reach& b) { return a.last > b.last; });
}

std::string StreamProgress::Encode() const {
  ActorIndex actors;
  std::string reaches;
  const auto put = [&](const Reach& reach) {
    PutVarint(&reaches, reach.last.ms);
    PutVarint(&reaches, reach.last.sequence);
    PutVarint(&reaches, actors.Note(reach.writer));
    EncodeRuns(reach.seen, &actors, &reaches);
  };
  std::ranges::for_each(reaches_, put);
  if (skipped_ != StreamId()) put({skipped_, kAllActors, {}});
  std::string value;
  PutVarint(&value, entries_read_ ? *entries_read_ + 1 : 0);
  Writer out(&value);
  actors.Encode(&out);
  out.Raw(reaches);
  out.Flush();
  return value;
}

// An old reach stays unless the new one covers both its id and all the writes it had seen.
void StreamProgress::Advance(Reach reach, std::optional<uint64_t> entries_read) {
  std::erase_if(reaches_, [&](const Reach& old) {
    return old.last <= reach.last && reach.seen.Covers(old.seen);
  });
  const auto behind = std::find_if(reaches_.begin(), reaches_.end(),
                                   [&](const Reach& old) { return old.last <= reach.last; });
  reaches_.insert(behind, std::move(reach));
  entries_read_ = entries_read;
}

std::vector<Actor> StreamProgress::Strangers(const CausalContext& seen) const {
  CausalContext news = seen;
  for (const Reach& reach : reaches_) {
    if (reach.last == last()) news.Subtract(reach.seen);
  }
  std::vector<Actor> actors;
  for (const auto& entry : news.vector()) actors.push_back(entry.actor);
  for (const DotRun& run : news.cloud()) actors.push_back(run.actor);
  std::erase_if(actors, [this](const Actor& actor) {
    return std::any_of(reaches_.begin(), reaches_.end(), [&](const Reach& reach) {
      return reach.last == last() && reach.writer == actor;
    });
  });
  return actors;
}

bool StreamProgress::HasGot(StreamId id, const Dot& dot) const {
  if (id <= skipped_) return true;
  return std::any_of(reaches_.begin(), reaches_.end(),
                     [&](const Reach& reach) { return id <= reach.last && reach.Knows(dot); });
}

bool StreamProgress::HasGotAllTo(StreamId id, const Dot& dot) const {
  if (id <= skipped_) return true;
  return std::any_of(reaches_.begin(), reaches_.end(),
                     [&](const Reach& reach) { return id <= reach.last && reach.KnowsAllTo(dot); });
}

}  // namespace cartwheel
