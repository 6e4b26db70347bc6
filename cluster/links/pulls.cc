#include "cluster/links/pulls.h"

#include <algorithm>
#include <set>

#include "base/coding.h"
#include "base/sort.h"
#include "cluster/links/link_gauge.h"
#include "cluster/shared/node_context.h"
#include "storage/collection/merge.h"

namespace cartwheel {
namespace {

constexpr int64_t kPullLookUs = 50'000;

uint64_t HashOfOffer(std::string_view bytes) {
  return Reader(bytes.substr(kOfferMagic.size())).Fixed64();
}

}  // namespace

uint64_t Pulls::HashOf(const Position& position, std::string_view bytes, const Object& object) {
  return IsOffer(bytes) ? HashOfOffer(bytes) : VersionHash(position, object);
}

size_t Pulls::SizeOf(std::string_view bytes) {
  if (!StandsIn(bytes)) return bytes.size();
  Reader in(bytes.substr(kOfferMagic.size()));
  in.Fixed64();
  return std::min<uint64_t>(in.Varint(), UINT32_MAX);
}

bool Pulls::FindPulled(std::string_view bytes, Object* object) const {
  const auto found = std::ranges::find(pulled_, HashOfOffer(bytes), &Pulled::value_type::first);
  if (found != pulled_.end()) *object = found->second;
  return found != pulled_.end();
}

bool Pulls::HasOffered(const KeyRef& key, const Offer& offer, Purpose purpose, Object* own) const {
  StoredVersion version;
  // A string is of no use here, and may be huge.
  if (context_->replica.CollectionBytes(key) == 0 || !context_->replica.Load(key, &version)) {
    return false;
  }
  *own = std::move(version.object);
  if (version.hash == offer.hash) return true;
  // A cache takes the later version, whatever the contexts say.
  return purpose == Purpose::kMerge && !context_->replica.is_cache() &&
         !offer.outline.elements->MayHaveStrays() && NeedsNoMerge(*own, offer.outline);
}

// A malformed offer is ready, so that Decode refuses it.
bool Pulls::ReadyOffer(const NodeStep& step, NodeId from, const KeyRef& key, std::string_view bytes,
                       Purpose purpose) {
  Object own;
  if (FindPulled(bytes, &own)) return true;
  auto offer = PartTaker::DecodeOffer(bytes);
  if (!offer || step.fields.empty() || VersionHash(key.position, offer->outline) != offer->hash) {
    return true;
  }
  if (HasOffered(key, *offer, purpose, &own)) {
    pulled_.emplace_back(offer->hash, std::move(own));
    return true;
  }
  if (Pull* const pull = Park(step, from, key, bytes)) {
    pull->purpose = purpose;
    pull->offer = *std::move(offer);
  }
  return false;
}

std::optional<Object> Pulls::Patched(const KeyRef& key, std::string_view bytes) const {
  const std::optional<Patch> patch = Patch::Decode(bytes);
  if (!patch) return std::nullopt;
  Replica& replica = context_->replica;
  StoredVersion own;
  if (replica.Load(key, &own, {.all = true})) {
    if (own.object.context.Covers(patch->head().context)) return Object();
    if (patch->Apply(&own.object)) return std::move(own.object);
  }
  // A cache gives up its copy instead.
  return replica.MayEvict(key.db, patch->head()) ? std::optional(patch->head()) : std::nullopt;
}

bool Pulls::ReadyPatch(const NodeStep& step, NodeId from, const KeyRef& key, std::string_view bytes,
                       bool may_wait) {
  Object pulled;
  if (FindPulled(bytes, &pulled)) return true;
  if (std::optional<Object> object = Patched(key, bytes)) {
    pulled_.emplace_back(HashOfOffer(bytes), *std::move(object));
    return true;
  }
  if (!may_wait || step.fields.empty()) return true;
  if (Pull* const pull = Park(step, from, key, bytes)) {
    pull->purpose = Purpose::kMerge;
    pull->patch = step.source.Keep(bytes);
  }
  return false;
}

Pulls::Pull* Pulls::Park(const NodeStep& step, NodeId from, const KeyRef& key,
                         std::string_view bytes) {
  const auto of_key = std::ranges::count(pulls_, key.position, &Pull::position);
  if (pulls_.size() == kMostPulls || of_key == kMostOfOneKey) return nullptr;
  Pull& pull = pulls_.emplace_back();
  pull.from = from;
  pull.key = {key.db, std::string(key.bytes)};
  pull.position = key.position;
  pull.hint_for = key.hint_for;
  pull.hash = HashOfOffer(bytes);
  pull.source = step.source;
  for (const std::string_view field : step.fields) pull.fields.push_back(step.source.Keep(field));
  pull.renewed = step.renewed;
  pull.pulled = std::exchange(pulled_, {});
  pull.merged = std::exchange(merged_, {});
  next_us_ = step.now.mono_us;
  return &pull;
}

bool Pulls::HasAnyFrom(NodeId peer) const {
  return std::ranges::find(pulls_, peer, &Pull::from) != pulls_.end();
}

bool Pulls::HasAnyFrom(NodeId peer, uint32_t db) const {
  return std::ranges::any_of(
      pulls_, [=](const Pull& pull) { return pull.from == peer && pull.key.db == db; });
}

bool Pulls::has_slices() const {
  return std::ranges::any_of(
      pulls_, [](const Pull& pull) { return pull.merge || (pull.taker && !pull.waits()); });
}

std::vector<Pulls::At> Pulls::Runnable() {
  std::vector<At> runnable;
  std::set<Position> taken;
  std::set<Position> taken_near;
  for (auto pull = pulls_.begin(); pull != pulls_.end(); ++pull) {
    if (taken_near.size() == kMostAtOnce) break;
    const Position place = pull->Ref().place();
    bool is_first = taken.size() < kMostAtOnce && taken.insert(place).second;
    if (!context_->links.IsFar(pull->from)) is_first = taken_near.insert(place).second;
    if (pull->merge || (is_first && !pull->waits())) runnable.push_back(pull);
  }
  return runnable;
}

// The pulls take turns, one slice in each tick.
void Pulls::Tick(const NodeStep& step, Run run) {
  const int64_t now_us = step.now.mono_us;
  if (pulls_.empty() || now_us < next_us_) return;
  for (auto pull = pulls_.begin(); pull != pulls_.end();) {
    const auto at = pull++;
    if (at->request == 0 || at->deadline_us > now_us) continue;
    at->deadline_us = now_us + kPullLookUs;
    if (!context_->links.IsUnderWay(at->from, at->asked_us, now_us)) BreakOff(at);
  }
  SendQuestions(step);
  const std::vector<At> runnable = Runnable();
  if (!runnable.empty()) {
    next_us_ = now_us + Slicer::kPauseUs;
    return Advance(step, runnable[turn_++ % runnable.size()], run);
  }
  next_us_ = INT64_MAX;
  for (const Pull& pull : pulls_) {
    if (pull.request != 0) next_us_ = std::min(next_us_, pull.deadline_us);
    if (!pull.question.empty()) next_us_ = std::min(next_us_, now_us + kPullLookUs);
  }
}

void Pulls::Ask(const NodeStep& step, At pull, std::string_view question) {
  CHECK(!pull->waits() && !question.empty());
  pull->question = question;
  pull->asked_us = step.now.mono_us;
  SendQuestions(step);
}

size_t Pulls::AnswerBytes(const Pull& pull) const {
  return std::min<size_t>(pull.offer.size, context_->options.parts_from_bytes);
}

size_t Pulls::AwaitedBytes(NodeId peer) const {
  size_t bytes = 0;
  for (const Pull& pull : pulls_) {
    if (pull.request != 0 && pull.from == peer) bytes += AnswerBytes(pull);
  }
  return bytes;
}

void Pulls::SendQuestions(const NodeStep& step) {
  const LinkGauge& links = context_->links;
  std::vector<Pull*> ready;
  for (Pull& pull : pulls_) {
    if (!pull.question.empty()) ready.push_back(&pull);
  }
  StableSort(&ready, {}, &Pull::asked_us);
  for (Pull* const pull : ready) {
    if (links.IsFar(pull->from) && context_->replica.disk().HoldsBulkWork()) continue;
    if (AwaitedBytes(pull->from) < links.Window(pull->from, LinkGauge::Direction::kIn)) {
      SendQuestion(step, pull);
    }
  }
}

void Pulls::SendQuestion(const NodeStep& step, Pull* pull) {
  const std::string question = std::exchange(pull->question, {});
  const uint64_t offer = pull->taker ? pull->offer.hash : 0;
  pull->asked_us = step.now.mono_us;
  pull->request = context_->NewOperation();
  // One element may be as large as a whole collection.
  pull->deadline_us =
      step.now.mono_us + 2 * context_->timeouts.ReplicaUs() + TransferUs(pull->offer.size);
  // The record of a new collection is made in one step, most of which would be page faults.
  constexpr uint64_t kWarmedBytes = 8 << 20;
  if (pull->offer.size >= kWarmedBytes && step.now.mono_us >= pull->warm_until_us &&
      context_->replica.page_cache() != nullptr &&
      context_->replica.OpenBytes(pull->Ref().place()) == 0) {
    pull->warm_until_us = step.now.mono_us + 2'000'000;
    step.effects->memory_wanted.push_back({.bytes = pull->offer.size * 65 / 64});
  }
  context_->counters.parts_bytes_sent += question.size();
  step.Request(pull->from, PartsRequest{pull->request, context_->epoch(), offer, question});
}

void Pulls::TakeVersion(const NodeStep& step, At pull, std::string_view bytes, Run run) {
  const std::optional<Patch> patch = Patch::Decode(pull->patch);
  const auto is_later = [&](const Object& object) {
    return patch && object.context.Covers(patch->head().context);
  };
  if (!IsOffer(bytes)) {
    Object object;
    if (!DecodeObject(bytes, &object) || !is_later(object)) return BreakOff(pull);
    ++context_->counters.pulls;
    return DeliverToAll(step, pull, object, run);
  }
  std::optional<Offer> offer = PartTaker::DecodeOffer(bytes);
  if (!offer || !is_later(offer->outline)) return BreakOff(pull);
  pull->offer = *std::move(offer);
  pull->patch.clear();
  Advance(step, pull, run);
}

void Pulls::Advance(const NodeStep& step, At pull, Run run) {
  if (pull->merge) return AdvanceMerge(step, pull, run);
  if (!pull->patch.empty()) {
    // The result may be empty, which is only good for a merge. A read of that version pulls it.
    if (std::optional<Object> object = Patched(pull->Ref(), pull->patch)) {
      CODE_PROBE_IF(context_, "links/read-beside-needless-patch",
                    object->context.empty() && std::ranges::any_of(pulls_, [&](const Pull& other) {
                      return other.hash == pull->hash && other.purpose == Purpose::kRead;
                    }));
      const Position place = pull->Ref().place();
      Deliver(step, pull, *std::move(object), run);
      return DeliverPatches(step, place, run);
    }
    std::string key;
    PutVarint(&key, pull->key.db);
    return Ask(step, pull, key += pull->key.bytes);
  }
  if (!pull->taker) {
    Object own;
    if (HasOffered(pull->Ref(), pull->offer, pull->purpose, &own)) {
      const Position place = pull->Ref().place();
      Deliver(step, pull, std::move(own), run);
      return DeliverPatches(step, place, run);
    }
    pull->taker = std::make_unique<PartTaker>(std::move(pull->offer), own, context_->slicing());
    GoOnFromBroken(own, pull);
  }
  switch (pull->taker->Work()) {
    case PartTaker::State::kWorks: break;
    case PartTaker::State::kAsks: Ask(step, pull, pull->taker->question()); break;
    case PartTaker::State::kDone:
      ++context_->counters.pulls;
      OnPulled(step, pull, pull->taker->TakeObject(), run);
      break;
    case PartTaker::State::kFailed: BreakOff(pull); break;
  }
}

void Pulls::DeliverToAll(const NodeStep& step, At pull, const Object& object, Run run) {
  const Position place = pull->Ref().place();
  std::vector<At> same;
  for (auto other = pulls_.begin(); other != pulls_.end(); ++other) {
    if (other->hash == pull->hash) same.push_back(other);
  }
  for (const At other : same) Deliver(step, other, Object(object), run);
  DeliverPatches(step, place, run);
}

// At one patch in a tick, a replica would never catch up with a busy string.
void Pulls::DeliverPatches(const NodeStep& step, const Position& place, Run run) {
  for (ptrdiff_t count = 0; count < kMostOfOneKey; ++count) {
    const auto next =
        std::ranges::find(pulls_, place, [](const Pull& pull) { return pull.Ref().place(); });
    if (next == pulls_.end() || next->patch.empty()) return;
    std::optional<Object> object = Patched(next->Ref(), next->patch);
    if (!object) return;
    Deliver(step, next, *std::move(object), run);
  }
}

void Pulls::Deliver(const NodeStep& step, At pull, Object&& object, Run run) {
  const Pull ended = std::move(*pull);
  pulls_.erase(pull);
  pulled_ = ended.pulled;
  merged_ = ended.merged;
  pulled_.emplace_back(ended.hash, std::move(object));
  const FrameFields fields(ended.fields.begin(), ended.fields.end());
  run(NodeStep{step.now, step.effects, ended.source, fields, Waited::kForValue, ended.renewed},
      ended.from);
}

void Pulls::GoOnFromBroken(const Object& own, At pull) {
  const auto broken = std::ranges::find(broken_, pull->Ref().place(), &Broken::place);
  if (broken == broken_.end()) return;
  // Either side's version may have changed much since.
  const size_t bytes = broken->built.ByteSize();
  if (bytes / 2 <= pull->offer.size && (!own.elements || own.elements->ByteSize() / 2 <= bytes)) {
    CODE_PROBE(context_, "links/broken-pull-goes-on");
    pull->taker->GoOnFrom(std::move(broken->built));
    pull->answered_us = broken->answered_us;
  }
  broken_.erase(broken);
}

void Pulls::Expire(int64_t mono_us) {
  broken_.remove_if(
      [mono_us](const Broken& broken) { return broken.answered_us + kBrokenTransferUs < mono_us; });
}

void Pulls::BreakOff(At pull) {
  if (pull->taker && pull->waits() && pull->answered_us != 0) {
    if (broken_.size() == kMostAtOnce) broken_.pop_front();
    broken_.push_back({pull->Ref().place(), pull->taker->built(), pull->answered_us});
  }
  ++context_->counters.pulls_broken_off;
  pulls_.erase(pull);
  next_us_ = 0;  // the next one of its key may begin
}

void Pulls::OnResponse(const NodeStep& step, NodeId from, const PartsResponse& response, Run run) {
  const auto pull = std::ranges::find(pulls_, response.request, &Pull::request);
  if (pull == pulls_.end() || response.request == 0 || pull->from != from) return;
  if (response.answer.empty()) return BreakOff(pull);
  pull->answered_us = step.now.mono_us;
  context_->links.FitWindow(
      from, LinkGauge::Direction::kIn,
      {response.answer.size(), AwaitedBytes(from), pull->answered_us - pull->asked_us,
       context_->timeouts.ReplicaUs() / 2});
  pull->request = 0;
  // The message's earlier objects stay as old as they are.
  if (pull->pulled.empty() && response.stamp.run != 0) pull->renewed = response.stamp;
  next_us_ = std::min(next_us_, step.now.mono_us + Slicer::kPauseUs);
  if (!pull->taker) return TakeVersion(step, pull, response.answer, run);
  pull->taker->TakeAnswer(response.answer);
  Advance(step, pull, run);
}

void Pulls::OnPeerLost(NodeId peer) {
  for (auto pull = pulls_.begin(); pull != pulls_.end();) {
    const auto at = pull++;
    if (at->from == peer) BreakOff(at);
  }
}

}  // namespace cartwheel
