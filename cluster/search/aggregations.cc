#include "cluster/search/aggregations.h"

#include <fmt/format.h>

#include <algorithm>

namespace cartwheel::searching {
namespace {

constexpr size_t kMostCursors = 1024;
constexpr size_t kMostCursorsOfUser = 128;  // on one index
constexpr size_t kMostSentReplies = 4096;
constexpr size_t kNotedCursorRequests = 64;
constexpr int64_t kExpiryLookUs = 1'000'000;

// Clients compare the first words, which are Redis's.
std::string NoCursorText(const CursorCall& call) {
  if (call.deletes) return "Cursor does not exist";
  return fmt::format(
      "Cursor not found, id: {}: it has ended, was idle for too long, has lost its index, or its "
      "node has restarted",
      call.cursor);
}

}  // namespace

void Aggregations::Start(uint64_t client, SearchOperation&& operation) {
  const auto refuse = [&](std::string error) {
    answers_.push_back({client, 0, RefusalOf(std::move(error))});
  };
  if (operation.verb <= SearchOperation::Verb::kTagValues) {
    running_.push_front(std::make_shared<Entry>(
        Entry{std::make_unique<Aggregation>(uses_, std::move(operation)), Asker{client}}));
    return;
  }
  const SearchResult<CursorCall> call = CursorCall::Parse(operation);
  if (!call) return refuse(call.error());
  if (MayHaveCursor(turn_->context->self(), call->cursor)) return Serve({client}, *call);
  Forward(client, *call);
}

// --- the way to another node ---

void Aggregations::Forward(uint64_t client, const CursorCall& call) {
  for (const Member& member : turn_->context->state->members) {
    if (!MayHaveCursor(member.id, call.cursor)) continue;
    forwarded_.push_back({client, uses_.exchange->AskForReply(member.id, call.Encode())});
    return;
  }
  answers_.push_back({client, 0, RefusalOf(NoCursorText(call))});
}

bool Aggregations::AwaitForwarded(const Forwarded& forwarded) {
  const NodeContext& context = *turn_->context;
  Asking& asking = *forwarded.asking;
  if (asking.is_done()) {
    answers_.push_back({forwarded.client, 0, DecodeCursorReply(std::move(asking.reply))});
    return true;
  }
  if (context.liveness.IsAlive(asking.node) &&
      turn_->now_us - asking.heard_us < context.timeouts.ReplicaUs())
    return false;
  const Member* const member = context.state->Find(asking.node);
  const std::string name =
      member != nullptr ? fmt::format(" {}:{}", member->host, member->port) : "";
  answers_.push_back(
      {forwarded.client, 0,
       RefusalOf(fmt::format(
           "Cursor not found: its node{} does not answer, so send FT.AGGREGATE again", name))});
  return true;
}

void Aggregations::OnCall(NodeId from, uint64_t request, const CursorCall& call) {
  const Asker asker{request, from};
  const auto sent = sent_.find(call.cursor);
  const bool is_answered = sent != sent_.end() && sent->second.asker == asker;
  if (is_answered && sent->second.again_us <= NowUs()) return Send(&sent->second);
  const auto open = cursors_.find(call.cursor);
  if (is_answered || (open != cursors_.end() && open->second->asker == asker))
    return turn_->step.Respond(from, MatchesResponse{request, MatchesStatus::kWorks});
  Serve(asker, call);
}

void Aggregations::Send(Sent* sent) {
  sent->again_us = NowUs() + 4 * TransferUs(sent->reply.size());
  sent->until_us = sent->again_us + 2 * turn_->context->timeouts.ReplicaUs();
  turn_->step.Respond(sent->asker.node,
                      MatchesResponse{sent->asker.id, MatchesStatus::kDone, sent->reply},
                      sent->after);
}

// Without a `cursor` the call has changed nothing, so a repeat may run again.
void Aggregations::Reply(const Asker& asker, uint64_t cursor, Answer&& answer) {
  if (asker.node == 0) {
    answer.id = asker.id;
    return answers_.push_back(std::move(answer));
  }
  const uint64_t after = answer.after;
  Sent sent{asker, EncodeCursorReply(std::move(answer)), after};
  Send(&sent);
  if (cursor == 0 || (sent_.size() >= kMostSentReplies && !sent_.contains(cursor))) return;
  Sent& kept = sent_[cursor];
  bytes_ = bytes_ - kept.reply.size() + sent.reply.size();
  kept = std::move(sent);
}

// --- this node's cursors ---

bool Aggregations::HasEnded(Entry* cursor) const {
  return !cursor->asker &&
         (cursor->idle_until_us <= NowUs() || cursor->aggregation->HasLostIndex());
}

void Aggregations::Serve(const Asker& asker, const CursorCall& call) {
  const auto refuse = [&](std::string error) {
    Reply(asker, 0, {0, 0, RefusalOf(std::move(error))});
  };
  const auto found = cursors_.find(call.cursor);
  const std::shared_ptr<Entry> entry = found != cursors_.end() ? found->second : nullptr;
  if (!entry || HasEnded(entry.get())) return refuse(NoCursorText(call));
  const SearchOperation& opened = entry->aggregation->operation();
  if (opened.db != call.db) return refuse("ERR this cursor belongs to another database");
  if (opened.owner != call.owner) {
    return refuse(
        "NOPERM this cursor belongs to another user, or the user's rights to keys have changed");
  }
  if (entry->asker) return refuse("ERR another FT.CURSOR is reading this cursor: wait for it");
  if (asker.node != 0) {
    if (std::ranges::count(entry->requests, asker.id) != 0)
      return refuse(
          "ERR a page of this cursor was lost between two nodes: send FT.AGGREGATE again");
    if (entry->requests.size() == kNotedCursorRequests) entry->requests.pop_front();
    entry->requests.push_back(asker.id);
  }
  if (call.deletes) {
    Retire(entry.get());
    return Reply(asker, call.cursor, {0, 0, AnswerOfReply("+OK\r\n")});
  }
  entry->asker = asker;
  entry->aggregation->BeginPage(call.rows, call.is_resp3);
  running_.push_front(entry);
}

void Aggregations::OpenCursor(const std::shared_ptr<Entry>& entry) {
  NodeContext* const context = turn_->context;
  if (cursors_.size() >= kMostCursorsOfUser) Expire();
  const SearchOperation& own = entry->aggregation->operation();
  const auto alike = std::ranges::count_if(cursors_, [&own](const auto& open) {
    const SearchOperation& other = open.second->aggregation->operation();
    return other.owner == own.owner && other.db == own.db && other.name == own.name;
  });
  if (cursors_.size() >= kMostCursors || static_cast<size_t>(alike) >= kMostCursorsOfUser) {
    return entry->aggregation->Refuse(fmt::format(
        "ERR too many cursors are open: a node keeps {} for a user and an index, and {} in all. "
        "Read them to their end, send FT.CURSOR DEL, or lower MAXIDLE",
        kMostCursorsOfUser, kMostCursors));
  }
  const auto is_taken = [&](uint64_t cursor) {
    return cursors_.contains(cursor) || sent_.contains(cursor) ||
           std::ranges::any_of(context->state->members, [&](const Member& member) {
             return member.id != context->self() && MayHaveCursor(member.id, cursor);
           });
  };
  do {
    entry->cursor = DrawCursorNumber(context->self(), context->random.Next());
  } while (is_taken(entry->cursor));
  cursors_[entry->cursor] = entry;
}

bool Aggregations::Run(const std::shared_ptr<Entry>& entry) {
  Aggregation& aggregation = *entry->aggregation;
  const aggregate::Plan* const plan = aggregation.Prepare();
  if (plan != nullptr && plan->page_rows != 0 && entry->cursor == 0) OpenCursor(entry);
  std::optional<Answer> answer = aggregation.Advance(entry->cursor);
  const size_t before = std::exchange(entry->bytes, aggregation.bytes());
  bytes_ = bytes_ - before + entry->bytes;
  const MemoryBudgets& budgets = turn_->context->options.budgets;
  const bool opens_cursor = entry->cursor != 0 && entry->idle_until_us == 0;
  const uint64_t most = opens_cursor ? budgets.Cursors() : budgets.Aggregations();
  if (entry->bytes > before && bytes_ > most && !aggregation.is_over()) {
    aggregation.Refuse(fmt::format(
        "OOM this node's aggregations and cursors need more than {} MiB, which is their share of "
        "its memory: end some, narrow the query, or load less",
        most / kMiB));
    answer = aggregation.Advance(entry->cursor);
  }
  if (!answer) return false;
  Reply(std::exchange(entry->asker, std::nullopt).value_or(Asker()), entry->cursor,
        *std::move(answer));
  if (plan == nullptr || aggregation.is_over() || aggregation.HasLostIndex()) {
    Retire(entry.get());
  } else {
    entry->idle_until_us = NowUs() + int64_t{plan->idle_ms} * 1000;
  }
  return true;
}

// The caller keeps the entry alive.
void Aggregations::Retire(Entry* entry) {
  // Work frees it at least as fast as others grow. So its bytes need not refuse those.
  bytes_ -= std::exchange(entry->bytes, 0);
  retired_.push_back(std::move(entry->aggregation));
  cursors_.erase(entry->cursor);
}

void Aggregations::Expire() {
  expire_us_ = NowUs() + kExpiryLookUs;
  for (auto next = cursors_.begin(); next != cursors_.end();) {
    const std::shared_ptr<Entry> entry = next++->second;
    if (HasEnded(entry.get())) Retire(entry.get());
  }
  std::erase_if(sent_, [this](const auto& sent) {
    if (sent.second.until_us > NowUs()) return false;
    bytes_ -= sent.second.reply.size();
    return true;
  });
}

void Aggregations::Work() {
  if (expire_us_ <= NowUs()) Expire();
  forwarded_.remove_if([this](const Forwarded& one) { return AwaitForwarded(one); });
  // New pages stand first, because most are short. The others take turns.
  std::list<std::shared_ptr<Entry>> served;
  for (auto next = running_.begin(); next != running_.end();) {
    const auto entry = next++;
    const uint64_t work = turn_->work;
    if (Run(*entry)) {
      running_.erase(entry);
    } else if (turn_->work != work) {
      served.splice(served.end(), running_, entry);
    }
  }
  running_.splice(running_.end(), served);
  // Freeing has work of its own, so that running aggregations cannot keep it from its turn.
  const uint64_t left = std::exchange(turn_->work, turn_->context->options.programs.slice_work);
  while (!retired_.empty() && turn_->work != 0 && retired_.front()->Shed()) {
    turn_->Spend(retired_.front()->bytes() / 4);
    retired_.pop_front();
  }
  turn_->work = left;
  for (Answer& answer : std::exchange(answers_, {})) {
    if (answer.id != kNobody) turn_->step.effects->answers.push_back(std::move(answer));
  }
  if (!IsIdle()) turn_->WakeIn(retired_.empty() ? expire_us_ - NowUs() : 0);
}

}  // namespace cartwheel::searching
