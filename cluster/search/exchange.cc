#include "cluster/search/exchange.h"

#include <algorithm>
#include <utility>

namespace cartwheel::searching {

std::shared_ptr<Asking> Exchange::Ask(NodeId node, const Question& question) {
  return Open(node, question.Encode());
}

std::shared_ptr<Asking> Exchange::AskForReply(NodeId node, std::string call) {
  std::shared_ptr<Asking> asking = Open(node, std::move(call));
  asking->wants_reply = true;
  return asking;
}

std::shared_ptr<Asking> Exchange::Open(NodeId node, std::string question) {
  NodeContext* const context = turn_->context;
  auto asking = std::make_shared<Asking>(Asking{.node = node,
                                                .epoch = context->epoch(),
                                                .question = std::move(question),
                                                .is_silent = !context->liveness.IsAlive(node),
                                                .heard_us = turn_->now_us});
  // The id is random, so that no response from before a restart has it.
  const uint64_t request = context->NewOperation();
  open_[request] = asking;
  Send(request, asking.get());
  return asking;
}

void Exchange::Send(uint64_t request, Asking* asking) {
  asking->repeat_us = turn_->now_us + turn_->PollUs() + TransferUs(asking->question.size());
  turn_->WakeIn(turn_->PollUs());
  const MatchesRequest message{request, asking->epoch, asking->question};
  if (asking->node == turn_->context->self()) return OnRequest(asking->node, message);
  turn_->step.Request(asking->node, message);
}

void Exchange::Repeat() {
  std::erase_if(open_, [this](const auto& open) {
    const std::shared_ptr<Asking> asking = open.second.lock();
    if (!asking || asking->is_done()) return true;
    if (asking->repeat_us <= turn_->now_us) {
      if (!asking->is_silent && turn_->now_us - asking->heard_us >= 2 * turn_->PollUs())
        asking->is_silent = asking->has_news = true;
      Send(open.first, asking.get());
    }
    turn_->WakeIn(asking->repeat_us - turn_->now_us);
    return false;
  });
}

void Exchange::OnPeerLost(NodeId peer) {
  for (const auto& [request, open] : open_) {
    const std::shared_ptr<Asking> asking = open.lock();
    if (asking && asking->node == peer && !asking->is_done())
      asking->is_silent = asking->has_news = true;
  }
}

void Exchange::OnResponse(NodeId from, const MatchesResponse& response) {
  const auto open = open_.find(response.request);
  const std::shared_ptr<Asking> holder = open != open_.end() ? open->second.lock() : nullptr;
  if (!holder) return;
  if (holder->wants_reply) {
    if (Hear(from, response.request, response.status)) holder->reply = response.matches;
    return;
  }
  std::optional<Matches> matches = Matches::Decode(response.matches);
  if (matches) return Take(from, response.request, response.status, *std::move(matches));
  ++turn_->context->counters.messages_bad;
}

void Exchange::Take(NodeId from, uint64_t request, MatchesStatus status, Matches&& matches) {
  if (const auto asking = Hear(from, request, status)) asking->matches = std::move(matches);
}

std::shared_ptr<Asking> Exchange::Hear(NodeId from, uint64_t request, MatchesStatus status) {
  const auto found = open_.find(request);
  std::shared_ptr<Asking> asking = found != open_.end() ? found->second.lock() : nullptr;
  if (!asking || asking->node != from || asking->is_done()) return nullptr;
  asking->has_news = asking->has_news || !asking->Says(status);
  asking->status = status;
  asking->is_silent = false;
  asking->heard_us = turn_->now_us;
  return asking;
}

void Exchange::OnRequest(NodeId from, const MatchesRequest& request) {
  constexpr size_t kMostJobs = 1024;
  const int64_t until_us = turn_->now_us + 2 * turn_->context->timeouts.ReplicaUs();
  for (Job& job : jobs_) {
    if (job.from != from || job.request != request.request) continue;
    if (job.search) job.until_us = until_us;
    job.is_asked_again = true;
    return;
  }
  std::optional<Question> question = Question::Decode(request.question);
  Job job{from, request.request, nullptr, until_us};
  if (!question) {
    ++turn_->context->counters.messages_bad;
  } else if (jobs_.size() >= kMostJobs) {
    Respond(job, MatchesStatus::kWorks);  // a later repeat finds room
  } else {
    job.search =
        std::make_unique<LocalSearch>(catalog_, strict_, request.epoch, *std::move(question));
    jobs_.push_front(std::move(job));
    has_new_search_ = true;
  }
}

size_t Exchange::Respond(const Job& job, MatchesStatus status) {
  Matches matches = job.search ? job.search->TakeMatches(status) : Matches();
  if (job.from == turn_->context->self()) {
    Take(job.from, job.request, status, std::move(matches));
    return 0;
  }
  const std::string bytes = matches.Encode();
  const uint64_t applied = turn_->context->replica.disk().sequences().applied;
  turn_->step.Respond(job.from, MatchesResponse{job.request, status, bytes},
                      status == MatchesStatus::kDone ? applied : 0);
  return bytes.size();
}

bool Exchange::Run(Job* job) {
  if (job->until_us <= turn_->now_us) return true;
  const MatchesStatus status = job->search ? job->search->Advance(turn_) : MatchesStatus::kWorks;
  if (!std::exchange(job->is_asked_again, false) && status == job->told) return false;
  const size_t bytes = Respond(*job, status);
  if (status == MatchesStatus::kWorks || status == MatchesStatus::kBuilds) {
    job->told = status;
    return false;
  }
  job->search.reset();
  job->until_us = turn_->now_us + 4 * TransferUs(bytes);
  return job->until_us == turn_->now_us;
}

// New searches stand first, because most are short. The others take turns.
void Exchange::RunSearches() {
  has_new_search_ = false;
  std::list<Job> served;
  for (auto next = jobs_.begin(); next != jobs_.end();) {
    const auto job = next++;
    const uint64_t work = turn_->work;
    if (Run(&*job)) {
      jobs_.erase(job);
    } else if (turn_->work != work) {
      served.splice(served.end(), jobs_, job);
    }
  }
  jobs_.splice(jobs_.end(), served);
}

}  // namespace cartwheel::searching
