#include "server/commands/watch.h"

#include <memory>
#include <utility>
#include <vector>

#include "commands/program_call.h"

namespace cartwheel {
namespace {

// The keys that a WATCH is reading.
struct WatchState : CallState {
  std::vector<Key> keys;
};

void NoteWatched(Call& call) {
  if (!call.ExpectAll<ReadAnswer>()) return;
  Transaction& transaction = call.session().transaction;
  if (transaction.watched.empty())
    transaction.layout_epoch = call.server().node->cluster().state().layouts.epoch;
  std::vector<Key>& keys = call.StateAs<WatchState>().keys;
  for (size_t i = 0; i < keys.size(); ++i) {
    const View view = call.server().node->keys().ViewOf(keys[i].db, call.now());
    const auto& read = std::get<ReadAnswer>(call.answers()[i].result);
    const uint64_t version = read.watched != 0 ? read.watched : WatchedVersion(read.object, view);
    if (!transaction.missing_since_us && !IsLiveVersion(version)) {
      transaction.missing_since_us = call.now().mono_us;
    }
    // If a key is watched twice, the first version stays.
    const size_t bytes = keys[i].bytes.size() + Transaction::kWatchBytes;
    if (transaction.watched.emplace(std::pair(keys[i].db, std::move(keys[i].bytes)), version)
            .second)
      transaction.watched_bytes += bytes;
  }
  call.Reply().Ok();
}

}  // namespace

void WatchCommand(Call& call) {
  if (call.session().transaction.open) {
    return call.Error("ERR WATCH inside MULTI is not allowed");
  }
  size_t bytes = call.session().transaction.watched_bytes;
  for (const std::string_view key : call.args().subspan(1))
    bytes += key.size() + Transaction::kWatchBytes;
  if (bytes > call.server().options.budgets().Transaction())
    return call.Error(call.server().options.TransactionTooLargeError());
  auto state = std::make_unique<WatchState>();
  for (size_t index = 1; index < call.arg_count(); ++index) {
    state->keys.push_back(call.KeyAt(index));
    call.JoinHead(ReadOperation{.key = call.KeyAt(index), .r = call.r(), .watches = true},
                  NoteWatched);
  }
  call.state = std::move(state);
}

void UnwatchCommand(Call& call) {
  call.session().transaction.watched.clear();
  call.session().transaction.watched_bytes = 0;
  call.session().transaction.missing_since_us.reset();
  call.Reply().Ok();
}

}  // namespace cartwheel
