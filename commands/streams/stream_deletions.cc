// XDEL, XDELEX and XACKDEL: delete entries by their ids.
#include <algorithm>
#include <string>
#include <vector>

#include "base/text.h"
#include "commands/argument_errors.h"
#include "commands/execution.h"
#include "commands/programs.h"
#include "commands/streams/stream_references.h"

namespace cartwheel {
namespace {

// The replies of XDELEX and XACKDEL for an id.
constexpr int64_t kEntryNotFound = -1;
constexpr int64_t kEntryDeleted = 1;
constexpr int64_t kEntrySpared = 2;

// How many deliveries and XACKs the entry still awaits, in all groups.
size_t StepsLeft(Stream* stream, const StreamPlace& place) {
  size_t steps = 0;
  for (const std::string& name : GroupsOf(stream)) {
    StreamGroup group(*stream, name);
    steps += group.HasDelivered(place) ? size_t{group.Pending(place).has_value()} : 2;
  }
  return steps;
}

// The deletions of one command.
class EntryDeletions {
 public:
  EntryDeletions(const Stream& stream, References rule)
      : stream_(stream), head_(stream_.ReadHead()), references_(stream, rule) {}

  uint64_t WorkOfEach() const { return references_.WorkOfEach(); }

  // Two homes may have given one id to two entries. A worker that deletes its finished job must
  // spare the other entry.
  int64_t DeleteId(StreamId id) {
    std::vector<StreamPlace> places = stream_.PlacesOf(id);
    if (places.empty()) {
      references_.NoteDeleted(id);
      return references_.SparesId(id) ? kEntrySpared : kEntryNotFound;
    }
    if (places.size() > 1) {
      const auto steps = [this](const StreamPlace& place) { return StepsLeft(&stream_, place); };
      const size_t fewest = steps(std::ranges::min(places, {}, steps));
      std::erase_if(places, [&](const StreamPlace& place) { return steps(place) > fewest; });
    }
    const int64_t before = removed_;
    for (const StreamPlace& place : places) Delete(place);
    return removed_ > before ? kEntryDeleted : kEntrySpared;
  }

  // Deletes only the entry that it acknowledges.
  int64_t AcknowledgeAndDelete(StreamId id, StreamGroup* group) {
    const std::vector<StreamPlace> places = group->PendingAt(id);
    if (places.empty()) return kEntryNotFound;
    group->RemovePending(places.front());
    return Delete(places.front());
  }

  // Returns how many entries are gone.
  int64_t Finish(Execution& x) {
    if (removed_ == 0) return 0;
    stream_.PutHead(head_);
    x.Note(kNotifyStream, "xdel", x.Key(1));
    return removed_;
  }

 private:
  int64_t Delete(const StreamPlace& place) {
    if (references_.Spares(place)) return kEntrySpared;
    if (stream_.elements().Remove(StreamEntryName(place))) {
      head_.max_deleted = std::max(head_.max_deleted, place.id);
      ++removed_;
    }
    references_.NoteDeleted(place.id);
    return kEntryDeleted;
  }

  Stream stream_;
  StreamHead head_;
  StreamReferences references_;
  int64_t removed_ = 0;
};

// key id ...
void XDel(Execution& x) {
  const Stream stream = OpenStream(x, x.Key(1));
  if (!stream.exists()) return x.reply().Integer(0);
  const auto ids = ReadStreamIds(x, x.words().subspan(2));
  if (!ids) return;
  EntryDeletions deletions(stream, References::kKeep);
  for (const StreamId id : *ids) deletions.DeleteId(id);
  x.reply().Integer(deletions.Finish(x));
}

struct DeletionOptions {
  std::optional<References> references;
  std::span<const std::string_view> ids;
};

// [KEEPREF | DELREF | ACKED] IDS numids id ..., in any order. There are three words or more.
Result<DeletionOptions> ParseDeletionOptions(std::span<const std::string_view> words) {
  DeletionOptions options;
  for (size_t index = 0; index < words.size(); ++index) {
    if (const auto named = ReferencesNamed(words[index]); named && !options.references) {
      options.references = named;
      continue;
    }
    if (!EqualsIgnoreCase(words[index], "IDS") || ++index == words.size()) return SyntaxError();
    const int64_t count = ParseInteger(words[index]).value_or(0);
    if (count < 1) return ErrorLine("ERR Number of IDs must be a positive integer");
    if (count >= std::ssize(words.subspan(index))) {
      return ErrorLine("ERR The `numids` parameter must match the number of arguments");
    }
    options.ids = words.subspan(index + 1, static_cast<size_t>(count));
    index += options.ids.size();
  }
  return options;
}

// `group` is nullptr for XDELEX.
void DeleteEachId(Execution& x, const Stream& stream, StreamGroup* group) {
  const auto options = ParseDeletionOptions(x.words().subspan(group != nullptr ? 3 : 2));
  if (!options) return x.Error(options.error().message);
  if (group != nullptr ? !group->exists() : !stream.exists()) {
    x.reply().Array(options->ids.size());
    for (size_t i = 0; i < options->ids.size(); ++i) x.reply().Integer(kEntryNotFound);
    return;
  }
  const auto ids = ReadStreamIds(x, options->ids);
  if (!ids) return;
  EntryDeletions deletions(stream, options->references.value_or(References::kKeep));
  if (!x.Affords(ids->size() * deletions.WorkOfEach())) return;
  x.reply().Array(ids->size());
  for (const StreamId id : *ids) {
    x.reply().Integer(group != nullptr ? deletions.AcknowledgeAndDelete(id, group)
                                       : deletions.DeleteId(id));
  }
  deletions.Finish(x);
}

void XDelEx(Execution& x) { DeleteEachId(x, OpenStream(x, x.Key(1)), nullptr); }

void XAckDel(Execution& x) {
  StreamGroup group(OpenStream(x, x.Key(1)), x.word(2));
  DeleteEachId(x, group.stream(), &group);
}

constexpr uint32_t kDeletesEntries = kKeyReadWrite | kKeyDelete;
constexpr std::string_view kKnownGroupsOnly =
    "in a network partition, ACKED and DELREF see only the groups and deliveries of their side";

constexpr CommandRow kStreamDeletionPrograms[] = {
    {"xackdel", -6, kFastWrite, OneKey(kDeletesEntries | kKeyUpdate), XAckDel, "8.2.0",
     "Acknowledges pending entries of a group, and removes them.",
     "key group condition:[KEEPREF | DELREF | ACKED] ids:(IDS numids:integer id ...)",
     kKnownGroupsOnly},
    {"xdel", -3, kFastWrite, OneKey(kDeletesEntries), XDel, "5.0.0", "Removes entries.",
     "key id ..."},
    {"xdelex", -5, kFastWrite, OneKey(kDeletesEntries), XDelEx, "8.2.0",
     "Removes entries, with a rule for those that groups still need.",
     "key condition:[KEEPREF | DELREF | ACKED] ids:(IDS numids:integer id ...)", kKnownGroupsOnly},
};

}  // namespace

CommandFamily StreamDeletionPrograms() { return {"stream", kStreamDeletionPrograms}; }

}  // namespace cartwheel
