// Pulls, at the messages that wait for a long merge (storage/collection/sliced_merge.h). Such a
// pull asks nobody, and it changes nothing before its message goes on.
#include <algorithm>
#include <utility>

#include "base/check.h"
#include "cluster/links/pulls.h"
#include "cluster/shared/node_context.h"
#include "storage/collection/edit.h"
#include "storage/collection/sliced_merge.h"

namespace cartwheel {

bool Pulls::ReadyToMerge(const NodeStep& step, NodeId from, const KeyRef& key,
                         std::string_view bytes) {
  Replica& replica = context_->replica;
  // Park would drop the message.
  if (pulls_.size() >= kMostOfOneKey || step.fields.empty()) return true;
  // Within one site, a batch is concurrent only with recent writes, and those have opened the key.
  const bool is_recent =
      context_->other_sites == nullptr && FrameType(step.fields) == WritesRequest::kType;
  const size_t own_bytes =
      is_recent ? replica.OpenBytes(key.place()) : replica.CollectionBytes(key);
  if (own_bytes < context_->options.parts_from_bytes) return true;
  Object object;
  if (StandsIn(bytes) || IsEdit(bytes) || !DecodeObject(bytes, &object, step.source)) return true;
  const uint64_t hash = VersionHash(key.position, object);
  if (std::ranges::count(pulled_, hash, &Pulled::value_type::first) > 0) return true;
  auto merge = replica.BeginMerge(key, object, false, context_->slicing());
  if (!merge) return true;
  CODE_PROBE(context_, "links/small-object-waits-for-merge");
  if (Pull* const pull = Park(step, from, key, kOfferMagic)) {
    pull->purpose = Purpose::kMerge;
    pull->hash = hash;
    pull->merge = std::move(merge);
  }
  return false;
}

void Pulls::OnPulled(const NodeStep& step, At pull, const Object& object, Run run) {
  const bool is_merged = std::ranges::any_of(pulls_, [&](const Pull& other) {
    return other.hash == pull->hash && other.purpose == Purpose::kMerge;
  });
  if (is_merged) {
    pull->merge = context_->replica.BeginMerge(pull->Ref(), object, true, context_->slicing());
  }
  if (!pull->merge) return DeliverToAll(step, pull, object, run);
  pull->taker.reset();
  AdvanceMerge(step, pull, run);
}

void Pulls::AdvanceMerge(const NodeStep& step, At pull, Run run) {
  CHECK(pull->request == 0 && !pull->taker);
  if (pull->fields.empty()) return void(pulls_.erase(pull));
  if (!context_->replica.AdvanceMerge(pull->Ref(), pull->merge.get())) return;
  const std::shared_ptr<SlicedMerge> merge = pull->merged.emplace_back(std::move(pull->merge));
  CODE_PROBE_IF(context_, "links/merge-takes-slices", merge->passes() > 1);
  DeliverToAll(step, pull, merge->theirs(), run);
  // Freeing both old versions visits each changed block again. So a pull without a message
  // holds them until a later turn.
  if (merge->passes() > 1 && pulls_.size() < kMostPulls) pulls_.emplace_back().merge = merge;
}

}  // namespace cartwheel
