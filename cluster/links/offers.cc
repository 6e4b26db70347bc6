#include "cluster/links/offers.h"

#include <algorithm>
#include <utility>

#include "cluster/links/link_gauge.h"
#include "cluster/links/pulls.h"
#include "cluster/links/segment_sender.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

bool Offers::MayTake(size_t bytes) const { return bytes >= context_->options.parts_from_bytes; }

bool Offers::Takes(const Object& object) const {
  if (!object.elements || !MayTake(object.elements->ByteSize())) return false;
  // An offer has all but the elements.
  return object.elements->size() > 0 &&
         ByteSize(object) - object.elements->ByteSize() < Bytes::kLarge / 2;
}

int64_t Offers::LifeUs() const {
  constexpr int64_t kLeastUs = 5'000'000;
  return std::max(kLeastUs, 4 * context_->timeouts.ReplicaUs());
}

std::string_view Offers::Add(const KeyRef& key, const Object& object, const Now& now,
                             Charge charge) {
  const uint64_t hash = VersionHash(key.position, object);
  if (offers_.size() >= kMostOffers && !offers_.contains(hash)) {
    offers_.erase(std::ranges::min_element(offers_, {}, [](const auto& entry) {
      return std::pair(entry.second.was_asked, entry.second.used_us);
    }));
  }
  Offered& offered = offers_[hash];
  if (offered.bytes.empty()) {
    offered.object = object;
    offered.bytes = PartGiver::EncodeOffer(hash, object);
  }
  offered.charge = std::move(charge);
  offered.place = key.place();
  offered.added_us = offered.used_us = now.mono_us;
  return offered.bytes;
}

void Offers::Encode(const KeyRef& key, const Object& object, const Now& now, Rope* out) {
  if (!Takes(object)) return EncodeObject(object, out);
  out->tail()->append(Add(key, object, now));
}

Result<VersionHead> Offers::Encoded(const KeyRef& key, const Now& now, std::string_view* object,
                                    Charge charge) {
  Replica& replica = context_->replica;
  if (MayTake(replica.CollectionBytes(key))) {
    StoredVersion version;
    if (auto done = replica.Load(key, &version); !done) return std::unexpected(done.error());
    if (Takes(version.object)) {
      *object = Add(key, version.object, now, std::move(charge));
      return version;
    }
  }
  return replica.Encoded(key, object);
}

Result<RecordView> Offers::Whole(const Position& position, ScannedRecord* record, const Now& now,
                                 const Charge& charge) {
  if (const OpenRecord* const open = record->open(); open != nullptr && Takes(open->object)) {
    RecordView view = *record->Head();
    view.object = Add({position, 0, {}}, open->object, now, charge);
    return view;
  }
  auto view = record->Whole();
  if (!view || view->CountPieces() > 0 || !MayTake(view->object.size())) return view;
  Object object;
  if (DecodeIntactObject(view->object, &object) && Takes(object)) {
    view->object = Add({position, 0, {}}, object, now, charge);
  }
  return view;
}

void Offers::Keep(std::string_view offer, int64_t mono_us) {
  const auto offered = offers_.find(Reader(offer.substr(kOfferMagic.size())).Fixed64());
  if (offered != offers_.end()) offered->second.used_us = mono_us;
}

bool Offers::RepairIfLarge(const NodeStep& step, const KeyRef& key, NodeId peer) {
  const Now& now = step.now;
  const size_t bytes = context_->replica.OpenBytes(key.position);
  if (!MayTake(bytes)) return false;
  if (key.hint_for != 0 || !context_->Replicates(key.position.slot, peer)) return true;
  std::erase_if(repairs_, [&now](const auto& entry) { return entry.second <= now.mono_us; });
  const int64_t until_us = now.mono_us + context_->timeouts.ReplicaUs() + TransferUs(bytes);
  if (!repairs_.try_emplace({key.position, peer}, until_us).second) return true;
  std::string_view object;
  const auto head = Encoded(key, now, &object);
  if (!head) return true;
  ++context_->counters.read_repairs;
  const MergeRequest request{.epoch = context_->epoch(),
                             .stamp = context_->StampOf(now),
                             .db = key.db,
                             .key = key.bytes,
                             .object = object,
                             .slot = key.position.slot};
  step.Request(peer, request, head->sequence);
  return true;
}

// If a large plain string has replaced the chunks, its own write is on its way.
void Offers::AnswerWithVersion(const NodeStep& step, NodeId from, const PartsRequest& request) {
  Reader in(request.question);
  const uint64_t db = in.Varint();
  Replica& replica = context_->replica;
  StoredVersion kept;
  std::string answer;
  if (in.ok() && MayName(db, in.rest())) {
    const KeyRef key = context_->Locate(static_cast<uint32_t>(db), in.rest());
    const bool may_load = replica.CollectionBytes(key) != 0 ||
                          replica.Head(key).value_or(VersionHead{}).record_bytes <= Bytes::kLarge;
    if (may_load && replica.LoadKept(key, context_->ring->Replicas(key.position.slot), &kept)) {
      if (Takes(kept.object)) {
        answer = Add(key, kept.object, step.now);
      } else if (ByteSize(kept.object) <= Bytes::kLarge) {
        EncodeObject(kept.object, &answer);
      }
    }
  }
  context_->counters.parts_bytes_sent += answer.size();
  step.Respond(from, PartsResponse{request.request, {}, answer}, kept.sequence);
  context_->segments.Carry(step);
}

void Offers::OnRequest(const NodeStep& step, NodeId from, const PartsRequest& request) {
  if (request.offer == 0) return AnswerWithVersion(step, from, request);
  const auto offered = offers_.find(request.offer);
  if (offered == offers_.end() || answers_.size() == kMostAnswers) {
    return step.Respond(from, PartsResponse{request.request, {}, {}});
  }
  Offered& asked = offered->second;
  asked.was_asked = true;
  context_->links.NoteProgress(from, asked.added_us, Pulls::SizeOf(asked.bytes), step.now.mono_us);
  // The asker's pulls of the same key, or of the same message, wait for this one.
  for (auto& [hash, other] : offers_) {
    if (other.place == asked.place || other.added_us == asked.added_us)
      other.used_us = step.now.mono_us;
  }
  Answer& answer =
      answers_.emplace_back(from, request, *asked.object.elements, context_->slicing());
  if (Work(step, &answer)) answers_.pop_back();
}

// No tombstone of the key is dropped while this node holds that (docs/internals/repair.md).
bool Offers::StillHolds(uint64_t hash, const Offered& offered) const {
  auto stored = context_->replica.Look(offered.place);
  if (!stored || !*stored) return false;
  const OpenRecord* const open = (*stored)->record.open();
  if (open == nullptr) return (*stored)->record.LeafShare().version_hash == hash;
  const bool are_chunked = IsChunked(open->object) && IsChunked(offered.object);
  return (are_chunked || open->object.siblings == offered.object.siblings) &&
         open->object.context.Covers(offered.object.context);
}

bool Offers::StillHolds(std::string_view offer) const {
  const auto offered = offers_.find(Reader(offer.substr(kOfferMagic.size())).Fixed64());
  return offered != offers_.end() && StillHolds(offered->first, offered->second);
}

bool Offers::Work(const NodeStep& step, Answer* answer) {
  next_slice_us_ = step.now.mono_us + Slicer::kPauseUs;
  if (!answer->giver.Work()) return false;
  const std::string_view bytes = answer->giver.answer();
  const auto offered = offers_.find(answer->offer);
  const bool is_known = offered != offers_.end();
  const bool holds = is_known && StillHolds(answer->offer, offered->second);
  step.Respond(answer->to, PartsResponse{answer->request,
                                         holds ? context_->StampOf(step.now) : Stamp(), bytes});
  context_->segments.Carry(step);
  context_->counters.parts_bytes_sent += bytes.size();
  if (is_known && offered->second.charge) offered->second.charge(bytes.size(), step.now.mono_us);
  // After a lost page, the same version may return with other pages.
  if (is_known && bytes.empty()) offers_.erase(offered);
  return true;
}

// The answers take turns.
void Offers::Tick(const NodeStep& step) {
  const int64_t now_us = step.now.mono_us;
  if (!answers_.empty() && now_us >= next_slice_us_) {
    if (Work(step, &answers_.front())) {
      answers_.pop_front();
    } else {
      answers_.splice(answers_.end(), answers_, answers_.begin());
    }
  }
  if (offers_.empty() || now_us < next_look_us_) return;
  next_look_us_ = now_us + LifeUs() / 4;
  std::erase_if(offers_, [&](const auto& entry) {
    const Offered& offered = entry.second;
    return offered.used_us + LifeUs() + TransferUs(ByteSize(offered.object)) <= now_us &&
           !context_->links.AnyAdvances(offered.used_us, now_us);
  });
}

int64_t Offers::NextDeadline() const {
  return std::min(answers_.empty() ? INT64_MAX : next_slice_us_,
                  offers_.empty() ? INT64_MAX : next_look_us_);
}

}  // namespace cartwheel
