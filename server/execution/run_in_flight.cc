#include "server/execution/run_in_flight.h"

#include <algorithm>
#include <utility>

#include "io/time/clocks.h"
#include "server/execution/call_stats.h"
#include "server/execution/command.h"
#include "server/execution/programs.h"

namespace cartwheel {

uint64_t RunInFlight::Begin(Server* server, Call* place, const CommandRun& run, int64_t now_us) {
  server_ = server;
  place_ = place;
  begun_us_ = now_us;
  items_.clear();
  words_.clear();
  for (const CommandRun::Command& command : run.commands) {
    items_.push_back(
        {static_cast<const Command*>(command.row), static_cast<uint32_t>(words_.size())});
    Writer out(&words_);
    out.Varint(command.words);
    for (const std::string_view word : run.WordsOf(command)) out.Bytes(word);
  }
  unanswered_ = without_reply_ = items_.size();
  passed_ = 0;
  is_watched_ = has_waited_ = false;
  server->calls.NoteStarted(items_.size());
  return id_;
}

std::vector<std::string_view> RunInFlight::WordsOf(const Item& item) const {
  Reader in(std::string_view(words_).substr(item.words_begin));
  std::vector<std::string_view> words(in.Varint());
  for (std::string_view& word : words) word = in.Bytes();
  return words;
}

void RunInFlight::ForEachCommand(absl::FunctionRef<void(const Command&, Words)> visit) const {
  for (const Item& item : items_) visit(*item.command, WordsOf(item));
}

// Counts one answer of the core.
bool RunInFlight::EndsIfAbandoned() {
  server_->calls.NoteAnswered();
  --unanswered_;
  if (place_ != nullptr) return false;
  if (unanswered_ == 0) pool_->Return(this);
  return true;
}

void RunInFlight::Deliver(const Replies::Reply& reply, std::string_view text, int64_t now_us) {
  ServerCounters& counters = server_->counters;
  counters.changes += reply.changed ? 1 : 0;
  if (EndsIfAbandoned()) return;
  counters.keyspace_hits += reply.hits;
  counters.keyspace_misses += reply.misses;
  const size_t index = RunPool::IndexInRun(reply.id);
  const Item& item = items_[index];
  Session& session = place_->session();
  if (reply.sloppy && (item.command->flags & kReadonly) == 0) session.unsynced.NoteSloppy();
  const int64_t duration_us = now_us - begun_us_;
  NoteReplied(server_, session, *item.command,
              IsSlow(*server_, duration_us) ? Words(WordsOf(item)) : Words(), text, duration_us);
  SetReply(index, text, reply.after);
}

void RunInFlight::Deliver(Answer&& answer) {
  Item& item = items_[RunPool::IndexInRun(answer.id)];
  Replies::Reply reply{.id = answer.id, .after = answer.after, .sloppy = answer.sloppy};
  if (std::holds_alternative<PutAnswer>(answer.result)) {
    reply.changed = true;
    return Deliver(reply, "+OK\r\n", MonotonicUs());
  }
  const auto* const read = std::get_if<ReadAnswer>(&answer.result);
  if (read != nullptr && place_ != nullptr && !read->object.elements &&
      item.command->name == "get") {
    const Sibling* const newest =
        read->object.Newest(server_->node->ViewOf(place_->db(), server_->now));
    if (newest == nullptr || newest->bytes.size() <= CallReply::kKeptBytes) {
      std::string text;
      ReplyWriter writer(&text, place_->Reply().version());
      newest != nullptr ? writer.Bulk(newest->bytes) : writer.Null();
      ++(newest != nullptr ? reply.hits : reply.misses);
      return Deliver(reply, text, MonotonicUs());
    }
  }
  if (!EndsIfAbandoned()) GiveCall(&item, std::move(answer));
}

void RunInFlight::GiveCall(Item* item, Answer&& answer) {
  const std::vector<std::string_view> words = WordsOf(*item);
  Call* const call = item->call = server_->calls.Take();
  call->BeginLike(*place_, item->command);
  call->place().run = this;
  call->KeepForSlowLog(words);
  answer.id = AwaitAnswerTo(*call, words, answer);
  server_->calls.Deliver(std::move(answer));
}

void RunInFlight::TakeReplyOf(Call* call) {
  const auto item = std::ranges::find(items_, call, &Item::call);
  item->call = nullptr;
  const std::string text = std::move(*call->reply_buffer().text());
  const uint64_t after = call->reply_buffer().after();
  server_->calls.Return(call);
  SetReply(static_cast<size_t>(item - items_.begin()), text, after);
}

void RunInFlight::SetReply(size_t index, std::string_view text, uint64_t after) {
  Item& item = items_[index];
  item.has_reply = true;
  place_->reply_buffer().WaitFor(after);
  // Large replies gain nothing by leaving together, and must count as the client's output.
  has_waited_ = has_waited_ || text.size() >= CommandRun::kMostCommandBytes;
  const bool passes = --without_reply_ == 0 || has_waited_;
  if (passes && index == passed_) {
    place_->reply_buffer().text()->append(text);
    ++passed_;
  } else {
    item.reply_begin = replies_.size();
    item.reply_bytes = text.size();
    replies_.append(text);
  }
  if (passes) return PassOn();
  if (!std::exchange(is_watched_, true)) pool_->Watch(server_, this);
}

// Passes on the replies that follow the earlier ones without a gap.
void RunInFlight::PassOn() {
  CallReply& reply = place_->reply_buffer();
  for (; passed_ < items_.size() && items_[passed_].has_reply; ++passed_) {
    reply.text()->append(replies_, items_[passed_].reply_begin, items_[passed_].reply_bytes);
  }
  if (without_reply_ > 0) return place_->owner().Progress(reply);
  replies_.clear();
  if (replies_.capacity() > CallReply::kKeptBytes) replies_.shrink_to_fit();
  if (words_.capacity() > 2 * CallReply::kKeptBytes) std::string().swap(words_);
  Call* const place = std::exchange(place_, nullptr);
  pool_->Return(this);
  place->owner().FinishRun(place);
}

void RunInFlight::StopWaiting() {
  if (place_ == nullptr || !is_watched_) return;
  has_waited_ = true;
  PassOn();
}

void RunInFlight::Abandon() {
  place_ = nullptr;
  std::string().swap(replies_);
  for (Item& item : items_) {
    if (item.call != nullptr) std::exchange(item.call, nullptr)->Abandon();
  }
  if (unanswered_ == 0) pool_->Return(this);
}

RunInFlight* RunPool::Take() {
  if (free_.empty()) {
    const uint64_t id = (uint64_t{1} << kTagShift) + runs_.size() * CommandRun::kMostCommands;
    return runs_.emplace_back(std::make_unique<RunInFlight>(this, id)).get();
  }
  RunInFlight* const run = free_.back();
  free_.pop_back();
  return run;
}

void RunPool::Deliver(const Replies& replies) {
  const int64_t now_us = MonotonicUs();
  std::string_view bytes = replies.bytes;
  for (const Replies::Reply& reply : replies.list) {
    RunOf(reply.id).Deliver(reply, bytes.substr(0, reply.bytes), now_us);
    bytes.remove_prefix(reply.bytes);
  }
}

// A run's commands have several homes, which answer in different turns. Writing each part to the
// client would cost both sides a system call.
void RunPool::Watch(Server* server, RunInFlight* run) {
  constexpr int64_t kWaitUs = 10'000;
  watched_.push_back(run);
  if (watched_.size() > 1) return;
  server->timers.Add(server->now.mono_us + kWaitUs, [this] {
    for (RunInFlight* const watched : std::exchange(watched_, {})) watched->StopWaiting();
  });
}

}  // namespace cartwheel
