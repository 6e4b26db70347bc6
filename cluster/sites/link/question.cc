#include "cluster/sites/link/question.h"

#include <algorithm>
#include <utility>

#include "base/coding.h"

namespace cartwheel::sites {
namespace {

constexpr size_t kMostQuestions = 256;
constexpr size_t kMostEntryBytes = 16;

uint32_t DigestOf(uint64_t sum, uint64_t request) {
  return static_cast<uint32_t>(Random(sum ^ request).Next());
}

bool DecodeEntries(std::string_view bytes, std::vector<TreeEntry>* entries) {
  Reader in(bytes);
  const uint64_t count = in.Varint();
  if (count > kMostEntries) return false;
  entries->resize(count);
  uint64_t index = 0;
  for (TreeEntry& entry : *entries) entry.index = index += in.Varint();
  for (TreeEntry& entry : *entries) entry.sum = in.Fixed32();
  return in.ok() && in.done();
}

}  // namespace

std::string_view EncodeQuestion(uint64_t request, std::span<const TreeEntry> entries,
                                Compressor* compressor) {
  std::string bytes;
  PutVarint(&bytes, entries.size());
  uint64_t index = 0;
  for (const TreeEntry& entry : entries) {
    PutVarint(&bytes, entry.index - std::exchange(index, entry.index));
  }
  for (const TreeEntry& entry : entries) PutFixed32(&bytes, DigestOf(entry.sum, request));
  return compressor->Compress(bytes);
}

std::optional<std::vector<Verdict>> DecodeVerdicts(std::string_view verdicts, size_t count) {
  if (verdicts.size() != (count + 3) / 4) return std::nullopt;
  std::vector<Verdict> all(count);
  for (size_t i = 0; i < count; ++i) {
    const unsigned bits = static_cast<uint8_t>(verdicts[i / 4]) >> (i % 4 * 2) & 3U;
    all[i] = std::min(static_cast<Verdict>(bits), Verdict::kEmpty);
  }
  return all;
}

void Answerer::OnQuestion(const NodeStep& step, NodeId from, const SiteQuestion& question) {
  Question taken{from, question.request, question.level};
  std::string bytes;
  if (!compressor_->Expand(question.entries, kMostEntries * kMostEntryBytes, &bytes) ||
      !DecodeEntries(bytes, &taken.entries)) {
    ++context_->counters.messages_bad;
    return;
  }
  if (questions_.size() == kMostQuestions) return step.Respond(from, SiteAnswer{question.request});
  for (const TreeEntry& entry : taken.entries) {
    const auto bucket = Bucket::FromNumber(entry.index);
    if (question.level == TreeLevel::kLeaf && bucket &&
        bucket->depth() > LeafDepth(context_->replica.sums(), bucket->slot())) {
      taken.reads.Add(*bucket, BucketReads::kWholeLeaf);
    }
  }
  questions_.push_back(std::move(taken));
}

void Answerer::Tick(const NodeStep& step) {
  if (step.now.mono_us < NextDeadline()) return;
  next_us_ = step.now.mono_us + BucketReads::kPollUs;
  Question& question = questions_.front();
  if (!question.reads.AreDone(context_->replica.disk_reads())) return;
  // "The same" says that this site has the versions.
  step.Respond(question.from, SiteAnswer{question.request, Judge(question)},
               context_->replica.disk().sequences().applied);
  questions_.pop_front();
}

std::string Answerer::Judge(const Question& question) const {
  const MerkleTree tree = OwnTree(*context_);
  std::string verdicts((question.entries.size() + 3) / 4, '\0');
  for (size_t i = 0; i < question.entries.size(); ++i) {
    const TreeEntry& entry = question.entries[i];
    if (!tree.Has(question.level, entry.index)) return {};
    const uint64_t sum = tree.Sum(question.level, entry.index);
    if (sum != 0 && DigestOf(sum, question.request) == entry.sum) continue;
    const auto verdict = static_cast<unsigned>(sum == 0 ? Verdict::kEmpty : Verdict::kDiffers);
    verdicts[i / 4] =
        static_cast<char>(static_cast<uint8_t>(verdicts[i / 4]) | verdict << (i % 4 * 2));
  }
  return verdicts;
}

}  // namespace cartwheel::sites
