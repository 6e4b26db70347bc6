#include "server/commands/queued_flush.h"

#include <algorithm>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "base/text.h"
#include "commands/scripting/key_listing.h"

namespace cartwheel {
namespace {

constexpr uint64_t kMostFlushedKeys = 100'000;
constexpr size_t kMostFlushedNameBytes = 8 << 20;
constexpr uint32_t kFlushedPageKeys = 1000;

struct QueuedFlushState : CallState {
  Joined then = nullptr;
  size_t name_bytes = 0;
};

bool IsFlushDb(const QueuedCommand& queued) {
  const std::vector<std::string>& words = queued.words;
  return queued.command->name == "flushdb" &&
         (words.size() == 1 || (words.size() == 2 && (EqualsIgnoreCase(words[1], "SYNC") ||
                                                      EqualsIgnoreCase(words[1], "ASYNC"))));
}

// A script may make keys that it does not name, and KEYS would run behind the transaction.
bool MayListFirst(const std::vector<QueuedCommand>& queue) {
  const auto needs_order = [](const QueuedCommand& queued) {
    return (queued.command->flags & kRunsScript) != 0 ||
           (FindListing(queued.command->name) != nullptr && !IsFlushDb(queued));
  };
  return std::none_of(std::ranges::find_if(queue, needs_order), queue.end(), IsFlushDb);
}

void EndPreparing(Call& call) {
  const Joined then = call.StateAs<QueuedFlushState>().then;
  call.state.reset();
  then(call);
}

// The EXEC's own commands may make further keys before the flush.
void EndListing(Call& call) {
  Transaction& transaction = call.session().transaction;
  for (const QueuedCommand& queued : transaction.queue) {
    const std::vector<std::string_view> words(queued.words.begin(), queued.words.end());
    ForEachKey(*queued.command, words,
               [&](size_t index) { transaction.flushed.emplace_back(words[index]); });
  }
  for (QueuedCommand& queued : transaction.queue)
    queued.unlinks = IsFlushDb(queued) && !transaction.flushed.empty();
  EndPreparing(call);
}

void ListFlushed(Call& call, uint64_t cursor) {
  const auto take = [](Call& listing, Answer& answer) {
    auto* const page = std::get_if<ScanAnswer>(&answer.result);
    size_t& bytes = listing.StateAs<QueuedFlushState>().name_bytes;
    if (page == nullptr || bytes > kMostFlushedNameBytes) return EndPreparing(listing);
    for (ScanAnswer::Found& found : page->keys) {
      bytes += sizeof(ScanAnswer::Found) + found.key.size();
      listing.session().transaction.flushed.push_back(std::move(found.key));
    }
    page->cursor != 0 ? ListFlushed(listing, page->cursor) : EndListing(listing);
  };
  call.Start(ScanOperation{call.db(), cursor, kFlushedPageKeys, call.r(), true}, take);
}

void OnFlushedCounted(Call& call, Answer& answer) {
  const auto* const count = std::get_if<CountAnswer>(&answer.result);
  if (count == nullptr || count->keys > kMostFlushedKeys) return EndPreparing(call);
  if (!call.server().node->cluster().state().settings.keys.together.Contains(call.db()))
    return MayListFirst(call.session().transaction.queue) ? ListFlushed(call, 0)
                                                          : EndPreparing(call);
  call.session().transaction.flushes_in_script = true;
  EndPreparing(call);
}

}  // namespace

// Deleting each key would drop no search index, and spare the keys that only another site has.
bool PrepareFlush(Call& call, Joined then) {
  const Node& node = *call.server().node;
  Transaction& transaction = call.session().transaction;
  if (std::exchange(transaction.has_counted_keys, true) || transaction.selected ||
      std::ranges::none_of(transaction.queue, IsFlushDb) || !node.cluster().serves() ||
      node.cluster().whole_state().has_several_sites() ||
      std::ranges::contains(node.status().Indexes(), call.db(), &LocalIndexStatus::db))
    return false;
  auto state = std::make_unique<QueuedFlushState>();
  state->then = then;
  call.state = std::move(state);
  call.Start(CountOperation{call.db(), true}, OnFlushedCounted);
  return true;
}

}  // namespace cartwheel
