// Bundles carry a home's batches to a site without votes. One replica there gets a bundle, and
// passes it on to its *mates*. So a batch crosses the long link once (docs/internals/sites.md).
//
//   bundle := mates:bytes is_compressed:byte { batch:bytes }     mates := { node:fixed64 }
//
// The batches have one ballot, and rising numbers. zstd compresses them together.
#pragma once

#include <absl/functional/function_ref.h>

#include <string>

#include "cluster/strict/shared/group.h"

namespace cartwheel::strict {

class BundleWriter {
 public:
  void AddMate(NodeId node) { PutFixed64(&mates_, node); }
  // An empty bundle takes a batch of any size.
  bool Takes(const Rope& batch) const;
  void Add(const Rope& batch);
  Rope Finish(Compressor* compressor) const;

 private:
  std::string mates_;
  Rope batches_;
};

// Sends a bundle that has come from the home to its mates.
void PassBundleOn(const NodeStep& step, const Group& group, const FeedRequest& bundle);
// Visits each batch as if it had come alone. Returns false if the bundle is malformed.
bool ForEachBatchOf(const FeedRequest& bundle, Compressor* compressor,
                    absl::FunctionRef<void(const FeedRequest&)> visit);

}  // namespace cartwheel::strict
