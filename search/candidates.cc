#include "search/candidates.h"

#include <algorithm>
#include <utility>

#include "search/cells.h"
#include "search/evaluator.h"

namespace cartwheel {
namespace {

constexpr size_t kRowsPerTurn = 16;
constexpr uint64_t kLinkWork = 100;
constexpr uint64_t kSeekWork = 500;

using Source = std::unique_ptr<CandidateRows>;

class AllRows : public CandidateRows {
 public:
  explicit AllRows(const SearchIndex* index) : index_(index), end_(index->id_count()) {}

  bool Advance(CandidateBatch* batch) override {
    batch->work += kSeekWork;
    for (const size_t end = std::min(end_, id_ + 4 * kRowsPerTurn); id_ < end; ++id_) {
      if (const IndexRow* row = index_->RowAt(id_)) batch->rows.push_back(row);
    }
    return id_ < end_;
  }

 private:
  const SearchIndex* const index_;
  const size_t end_;
  size_t id_ = 0;
};

class RowsOfCodes : public CandidateRows {
 public:
  RowsOfCodes(const SearchIndex* index, size_t field, uint64_t least, uint64_t most)
      : next_(SearchIndex::EntryOf(field, least, 0)),
        last_(SearchIndex::EntryOf(field, most, UINT32_MAX)),
        index_(index) {}

  bool Advance(CandidateBatch* batch) override {
    batch->work += kSeekWork;
    auto at = index_->codes().lower_bound(next_);
    for (size_t count = 0; at != index_->codes().end() && *at <= last_; ++at, ++count) {
      next_ = *at;
      if (count == kRowsPerTurn) return true;
      batch->rows.push_back(index_->RowAt(static_cast<uint32_t>(*at)));
      batch->work += kLinkWork;
    }
    return false;
  }

 private:
  SearchIndex::CodeEntry next_;
  const SearchIndex::CodeEntry last_;
  const SearchIndex* const index_;
};

// Its bookmark in the list keeps its place, and keeps the term alive.
class RowsOfTerm : public CandidateRows {
 public:
  RowsOfTerm(SearchIndex* index, size_t field, bool is_stem, std::string_view word)
      : index_(index), term_(index->FindTerm(field, is_stem, word)) {
    if (term_ != nullptr) bookmark_.LinkBehind(term_);
  }
  RowsOfTerm(const RowsOfTerm&) = delete;
  ~RowsOfTerm() override {
    if (term_ != nullptr) index_->Unlink(&bookmark_);
  }

  bool Advance(CandidateBatch* batch) override {
    batch->work += kLinkWork;
    if (term_ == nullptr) return false;
    Posting* at = &bookmark_;
    for (size_t count = 0; count < kRowsPerTurn; batch->work += kLinkWork) {
      at = at->next;
      if (at == term_) return false;
      if (at->row == nullptr) continue;
      batch->rows.push_back(at->row);
      ++count;
    }
    index_->Unlink(&bookmark_);
    bookmark_.LinkBehind(at);
    return true;
  }

 private:
  SearchIndex* const index_;
  IndexTerm* const term_;
  Posting bookmark_;
};

// Walks a field's words in their order. Only a prefix can skip most of them.
class RowsOfPattern : public CandidateRows {
 public:
  RowsOfPattern(SearchIndex* index, const QueryNode& node)
      : index_(index), node_(node), from_(IsPrefix() ? node.words[0] : "") {}

  bool Advance(CandidateBatch* batch) override {
    if (index_->SortOneWord(node_.field)) {
      batch->work += 3 * kSeekWork;
      return true;
    }
    if (!rows_) {
      batch->work += kSeekWork;
      const auto word = index_->WordFrom(node_.field, from_);
      if (!word) return false;
      from_.assign(*word).push_back('\0');
      if (!FitsPattern(node_, *word, &batch->work)) return !IsPrefix();
      rows_.emplace(index_, node_.field, false, *word);
    }
    if (!rows_->Advance(batch)) rows_.reset();
    return true;
  }

 private:
  bool IsPrefix() const { return node_.kind == QueryNode::Kind::kPrefix; }

  SearchIndex* const index_;
  const QueryNode& node_;
  std::string from_;
  std::optional<RowsOfTerm> rows_;
};

class RowsOfUnion : public CandidateRows {
 public:
  explicit RowsOfUnion(std::vector<Source> parts) : parts_(std::move(parts)) {}

  bool Advance(CandidateBatch* batch) override {
    if (!parts_.empty() && !parts_.back()->Advance(batch)) parts_.pop_back();
    return !parts_.empty();
  }

 private:
  std::vector<Source> parts_;
};

// Each part has all matches. The parts get equal work until one ends, so the shortest decides the
// cost, and no statistics are needed.
class RowsOfIntersection : public CandidateRows {
 public:
  explicit RowsOfIntersection(std::vector<Source> parts)
      : parts_(std::move(parts)), spent_(parts_.size()) {}

  bool Advance(CandidateBatch* batch) override {
    const size_t part = std::min_element(spent_.begin(), spent_.end()) - spent_.begin();
    const uint64_t before = batch->work;
    batch->work += parts_.size();
    const bool has_more = parts_[part]->Advance(batch);
    spent_[part] += batch->work - before;
    return has_more;
  }

 private:
  std::vector<Source> parts_;
  std::vector<uint64_t> spent_;
};

std::vector<GeoCodes> CodesOfCircle(const GeoShape& circle) {
  // The nine cells may miss a part of a circle that comes near a pole.
  constexpr double kSafeLatitude = 80;
  const double reach = std::abs(circle.centre.latitude) + DegreesOf(circle.radius / kEarthRadius);
  if (reach > kSafeLatitude) return {{0, UINT64_MAX}};
  return CodesAround(circle);
}

// Returns nullptr if no list narrows the rows.
Source SourceFor(const QueryNode& node, SearchIndex* index) {
  using Node = QueryNode::Kind;
  std::vector<Source> parts;
  switch (node.kind) {
    case Node::kAnd:
    case Node::kOr:
      for (const QueryNode& child : node.children) {
        Source part = SourceFor(child, index);
        if (!part && node.kind == Node::kOr) return nullptr;
        if (part) parts.push_back(std::move(part));
      }
      break;
    case Node::kAnyOf:
    case Node::kPhrase:
      for (const std::string& word : node.words)
        parts.push_back(std::make_unique<RowsOfTerm>(index, node.field, false, word));
      if (!node.stem.empty())
        parts.push_back(std::make_unique<RowsOfTerm>(index, node.field, true, node.stem));
      break;
    case Node::kCircle:
      for (const GeoCodes& codes : CodesOfCircle(node.circle))
        parts.push_back(
            std::make_unique<RowsOfCodes>(index, node.field, codes.begin, codes.end - 1));
      break;
    case Node::kRange:
      return std::make_unique<RowsOfCodes>(index, node.field, node.least, node.most);
    case Node::kMissing:
      return std::make_unique<RowsOfCodes>(index, kListOfMissing, node.field, node.field);
    case Node::kPrefix:
    case Node::kSuffix:
    case Node::kInfix:
    case Node::kFuzzy: return std::make_unique<RowsOfPattern>(index, node);
    default: return nullptr;
  }
  if (parts.size() == 1) return std::move(parts[0]);
  if (node.kind != Node::kAnd && node.kind != Node::kPhrase)
    return std::make_unique<RowsOfUnion>(std::move(parts));
  return parts.empty() ? nullptr : std::make_unique<RowsOfIntersection>(std::move(parts));
}

}  // namespace

std::unique_ptr<CandidateRows> CandidatesFor(const QueryNode& root, SearchIndex* index) {
  Source source = SourceFor(root, index);
  return source ? std::move(source) : std::make_unique<AllRows>(index);
}

}  // namespace cartwheel
