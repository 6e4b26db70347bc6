// Tracking: the keys that a call has read and written. A key enters the table when the reply is in
// the output. If the key has changed while the call was in flight, an invalidation follows the
// reply instead.
#include <algorithm>
#include <utility>
#include <variant>

#include "commands/notification.h"
#include "server/tracking/tracking.h"

namespace cartwheel {
namespace {

// Whether CLIENT CACHING holds for the call. It lasts over other CLIENT commands and a transaction.
bool TakeCaching(const Tracking::Request& request) {
  TrackingState& state = request.session.tracking;
  if (request.in_transaction) return state.exec_caching;
  const std::string_view name = request.command.name;
  if (name == "multi" || name.starts_with("client|")) return state.caching;
  return std::exchange(state.caching, false);
}

bool MayCache(const TrackingState& state, std::string_view key) {
  const auto matches = [key](const std::string& prefix) { return key.starts_with(prefix); };
  return !state.mode.broadcast || std::ranges::any_of(state.prefixes, matches);
}

void BeginOwnWrites(const Tracking::Request& request, TrackedCall* tracked) {
  const auto note = [&](const Command& command, std::span<const std::string_view> words) {
    // Invalidations must not wait for a command that may take any time.
    if (!MayWrite(command) || (command.flags & (kBlocking | kBarrier)) != 0) return;
    ForEachKey(command, words,
               [&](size_t index) { tracked->written.emplace(words[index], false); });
  };
  note(request.command, request.words);
  if (tracked->is_exec) {
    for (const QueuedCommand& queued : request.session.transaction.queue) {
      note(*queued.command,
           std::vector<std::string_view>(queued.words.begin(), queued.words.end()));
    }
  }
  for (const auto& [key, changed] : tracked->written)
    ++request.session.tracking.own_writes[key].in_flight;
}

}  // namespace

std::unique_ptr<TrackedCall> Tracking::Begin(const Request& request) {
  Session& client = request.session;
  TrackingState& state = client.tracking;
  const Command& command = request.command;
  const Node& node = *node_;
  // A read of fewer replicas could miss a change that was already announced.
  if (node.cluster().serves() && client.r < node.cluster().ring().r()) client.r = 0;

  TrackedCall tracked;
  const bool caching = TakeCaching(request);
  tracked.is_exec = command.name == "exec";
  if (tracked.is_exec) state.exec_caching = caching;
  // The commands of a transaction may have run at their home already.
  tracked.began = request.in_transaction ? state.exec_began : changes_;
  const bool wanted = state.mode.opt_in ? caching : !(state.mode.opt_out && caching);
  const bool is_script = (command.flags & kRunsScript) != 0;
  tracked.asks_for_reads = wanted && (is_script || tracked.is_exec) &&
                           node.cluster().state().Has(Feature::kScriptsOfRedis74);
  tracked.has_read = !is_script || request.in_transaction || tracked.asks_for_reads;
  if (wanted && !tracked.asks_for_reads && (command.flags & (kReadonly | kRunsScript)) != 0) {
    ForEachKey(command, request.words, [&](size_t index) {
      if (MayCache(state, request.words[index])) tracked.read.emplace_back(request.words[index]);
    });
  }
  if (state.mode.no_loop) BeginOwnWrites(request, &tracked);
  if (!tracked.is_exec && !tracked.asks_for_reads && tracked.read.empty() &&
      tracked.written.empty())
    return nullptr;
  tracked.homes_know_flushes = node.status().FollowsAll();
  return std::make_unique<TrackedCall>(std::move(tracked));
}

void Tracking::NoteAnswer(const Command& command, const Answer& answer, bool has_changed,
                          TrackedCall* tracked) {
  if (answer.sloppy) tracked->began = kBeforeAllChanges;
  if ((command.flags & kWrite) != 0 && has_changed) ++tracked->puts;
  const auto* const program = std::get_if<ProgramAnswer>(&answer.result);
  if (program == nullptr) return;
  const ProgramOutcome& outcome = program->outcome;
  tracked->NoteProgram();
  tracked->has_read = tracked->has_read || outcome.hits > 0 || outcome.misses > 0;
  for (const KeyspaceEvent& event : outcome.events) {
    if (event.event_class == kNotifyRead) {
      tracked->read.push_back(event.key.bytes);
      continue;
    }
    const auto found = tracked->written.find(event.key.bytes);
    const bool is_write = (event.event_class & (kNotifyMiss | kNotifyDenial)) == 0;
    if (found != tracked->written.end() && is_write) found->second = true;
  }
}

void Tracking::End(Session* client, const TrackedCall& tracked) {
  if (!client->tracking.on) return;  // after RESET
  if (tracked.is_exec) client->tracking.exec_began = tracked.began;
  EndWrites(client, tracked);
  if (tracked.has_read) EndReads(client, tracked);
}

void Tracking::EndReads(Session* client, const TrackedCall& tracked) {
  for (const std::string& key : tracked.read) {
    if (std::max(last_change_of_all_, LastChangeOf(key)) > tracked.began) {
      if (MayCache(client->tracking, key)) invalidations_.Send(client, key);
    } else if (!client->tracking.mode.broadcast) {
      table_.Add(key, client->id, clients_);
    }
  }
  Evict();
}

// NOLOOP hides as many changes of a key as the client has made itself.
void Tracking::EndWrites(Session* client, const TrackedCall& tracked) {
  TrackingState& state = client->tracking;
  const bool put_all = tracked.puts == tracked.written.size();
  // The home of a strict database stores each such call by itself.
  const bool has_own_versions = node_->cluster().state().IsStrict(client->db);
  const bool missed_changes = last_change_of_all_ > tracked.began;
  for (const auto& [key, by_program] : tracked.written) {
    TrackingState::OwnWrites& own = state.own_writes[key];
    // A home stores one version for the programs of several clients. With BCAST the client relies
    // on hearing of the later ones. Without it, its own write ends the tracking of the key.
    if (put_all || (by_program && (!state.mode.broadcast || has_own_versions))) ++own.made;
    if (--own.in_flight > 0) continue;
    if (own.heard > own.made || (missed_changes && MayCache(state, key)))
      invalidations_.Send(client, key);
    state.own_writes.erase(key);
  }
}

}  // namespace cartwheel
