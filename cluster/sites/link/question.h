// The questions of a comparison between sites, and the side that answers them. A question names
// nodes of one level of the Merkle tree, each with the asker's sum. The answer has a verdict on
// each.
//
//   entries  := compressed( count:varint { index:varint } { digest:fixed32 } )
//   verdicts := two bits for each entry
//
// Each index counts from the one before it. A digest depends on the sum and on the request. So if
// two sums have the same digest by chance, the next comparison tells them apart.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/compression.h"
#include "cluster/repair/bucket_reads.h"
#include "cluster/repair/merkle_tree.h"
#include "cluster/shared/node_context.h"

namespace cartwheel::sites {

inline constexpr size_t kMostEntries = 1024;

enum class Verdict : uint8_t { kSame, kDiffers, kEmpty };

// The tree of all that this node holds.
inline MerkleTree OwnTree(const NodeContext& context) {
  return {&context.replica, &*context.ring, context.self(), context.self()};
}

// The entries must ascend by index. The view lasts as that of the compressor.
std::string_view EncodeQuestion(uint64_t request, std::span<const TreeEntry> entries,
                                Compressor* compressor);
// Nothing unless the answer has that many verdicts.
std::optional<std::vector<Verdict>> DecodeVerdicts(std::string_view verdicts, size_t count);

// Answers one question in a step. It first has cold records read.
class Answerer {
 public:
  Answerer(NodeContext* context, Compressor* compressor)
      : context_(context), compressor_(compressor) {}

  void OnQuestion(const NodeStep& step, NodeId from, const SiteQuestion& question);
  void Tick(const NodeStep& step);
  int64_t NextDeadline() const { return questions_.empty() ? INT64_MAX : next_us_; }

 private:
  struct Question {
    NodeId from = 0;
    uint64_t request = 0;
    TreeLevel level = TreeLevel::kPartition;
    std::vector<TreeEntry> entries = {};  // with digests
    BucketReads reads = {};
  };

  std::string Judge(const Question& question) const;

  NodeContext* context_;
  Compressor* compressor_;
  std::deque<Question> questions_;
  int64_t next_us_ = 0;
};

}  // namespace cartwheel::sites
