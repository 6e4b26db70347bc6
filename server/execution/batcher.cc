#include "server/execution/batcher.h"

#include <algorithm>
#include <utility>

namespace cartwheel {

bool Batcher::Take(Call& call, Continuation then) {
  // An outcome does not say which of its commands has caused an event.
  if (!CallBatch::IsShort(call.command(), call.args()) || call.wants_events()) return false;
  if (call.session().sites > 1) return false;
  if (call.imports() && call.command().name == "hsetex") return false;  // it may give an expiry
  if ((call.command().flags & kBatchesFromLevel1) != 0 &&
      !server_->node->state().Has(Feature::kBatchedZadd))
    return false;
  const Resp resp = call.Reply().version();
  if (call.r() != r_ || call.w() != w_ ||
      !batch_.Fits(call.db(), call.command(), call.args(), resp))
    Submit();
  r_ = call.r();
  w_ = call.w();
  batch_.Add(call.db(), call.command(), call.args(), resp);
  ids_.push_back(call.Await(then));
  return true;
}

void Batcher::Submit() {
  if (ids_.empty()) return;
  const uint64_t id = ids_.front();
  if (ids_.size() > 1) submitted_.emplace(id, ids_);
  ids_.clear();
  server_->submit({id, ProgramOperation{batch_.key(), batch_.TakeCall(), r_, w_}});
}

void Batcher::Deliver(Answer&& answer) {
  if (submitted_.empty() || !submitted_.contains(answer.id))
    return server_->calls.Deliver(std::move(answer));
  const std::vector<uint64_t> ids = std::move(submitted_.extract(answer.id).mapped());
  const auto* const ran = std::get_if<ProgramAnswer>(&answer.result);
  if (ran == nullptr || ran->outcome.ends.size() != ids.size()) {
    for (const uint64_t id : ids)
      server_->calls.Deliver({id, answer.after, answer.result, answer.sloppy});
    return;
  }
  const std::string_view replies = ran->outcome.reply;
  size_t begin = 0;
  for (size_t i = 0; i < ids.size(); ++i) {
    const size_t end = std::clamp(ran->outcome.ends[i], begin, replies.size());
    Answer one{ids[i], answer.after, decltype(Answer::result)(std::in_place_type<ProgramAnswer>),
               answer.sloppy};
    ProgramOutcome& outcome = std::get<ProgramAnswer>(one.result).outcome;
    outcome.reply.append(replies.substr(begin, end - begin));
    outcome.changed = !outcome.reply.starts_with('-');
    server_->calls.Deliver(std::move(one));
    begin = end;
  }
}

}  // namespace cartwheel
