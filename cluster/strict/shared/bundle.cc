#include "cluster/strict/shared/bundle.h"

#include <string_view>

#include "base/coding.h"

namespace cartwheel::strict {
namespace {

constexpr size_t kFullBundleBytes = 64 << 10;
// A larger batch would hold the loop for too long.
constexpr size_t kMostCompressedBytes = 1 << 20;

}  // namespace

bool BundleWriter::Takes(const Rope& batch) const {
  return batches_.empty() || batches_.size() + batch.size() <= kFullBundleBytes;
}

void BundleWriter::Add(const Rope& batch) {
  PutVarint(batches_.tail(), batch.size());
  batches_.Append(batch);
}

Rope BundleWriter::Finish(Compressor* compressor) const {
  const std::string_view packed =
      batches_.size() <= kMostCompressedBytes ? compressor->Compress(batches_.Flatten()) : "";
  const bool is_compressed = !packed.empty() && packed.size() < batches_.size();
  Rope bundle;
  PutBytes(bundle.tail(), mates_);
  bundle.tail()->push_back(static_cast<char>(is_compressed));
  if (is_compressed) {
    bundle.tail()->append(packed);
  } else {
    bundle.Append(batches_);
  }
  return bundle;
}

void PassBundleOn(const NodeStep& step, const Group& group, const FeedRequest& bundle) {
  const std::string_view mates = Reader(bundle.batch).Bytes();
  for (const NodeId node : group.context()->HoldersOf(group.slot())) {
    bool is_mate = false;
    ForEachName(mates, [&](NodeId mate) { is_mate = is_mate || mate == node; });
    if (is_mate && node != group.self())
      step.RequestWith(node, bundle, step.source.Keep(bundle.batch));
  }
}

bool ForEachBatchOf(const FeedRequest& bundle, Compressor* compressor,
                    absl::FunctionRef<void(const FeedRequest&)> visit) {
  Reader head(bundle.batch);
  head.Bytes();
  const bool is_compressed = head.Byte() != 0;
  std::string expanded;
  if (!head.ok() ||
      (is_compressed && !compressor->Expand(head.rest(), kMostCompressedBytes, &expanded)))
    return false;
  FeedRequest one = bundle;
  one.kind = FeedRequest::Kind::kBatch;
  for (Reader in(is_compressed ? expanded : head.rest()); !in.done(); one.previous = one.serial) {
    one.batch = in.Bytes();
    one.serial.number = one.previous.number + 1;
    if (!in.ok() || one.serial > bundle.serial) return false;
    visit(one);
  }
  return one.previous == bundle.serial;
}

}  // namespace cartwheel::strict
