#include "search/evaluator.h"

#include <algorithm>
#include <cmath>
#include <cstring>
#include <limits>

#include "base/work_meter.h"
#include "search/cells.h"
#include "search/language.h"
#include "search/vectors.h"

namespace cartwheel {
namespace {

constexpr uint64_t kGeoDistanceWork = 150;

bool BeginsPhrase(CellTokens token, const std::vector<std::string>& words, uint64_t* work) {
  if (token.word != words[0]) return false;
  for (size_t i = 1; i < words.size(); ++i) {
    *work += kCompareWork;
    if (!token.Next() || token.begins_value || token.word != words[i]) return false;
  }
  return true;
}

bool IsAnyOf(const CellTokens& token, const QueryNode& node) {
  if (!node.stem.empty() && token.stem == node.stem) return true;
  if (node.words.size() <= 2)
    return token.word == node.words.front() || token.word == node.words.back();
  return std::binary_search(node.words.begin(), node.words.end(), token.word);
}

}  // namespace

bool FitsPattern(const QueryNode& node, std::string_view word, uint64_t* work) {
  const std::string& pattern = node.words[0];
  *work += word.size() + 4 * kCompareWork * node.edits * node.edits;
  switch (node.kind) {
    case QueryNode::Kind::kPrefix: return word.starts_with(pattern);
    case QueryNode::Kind::kSuffix: return word.ends_with(pattern);
    case QueryNode::Kind::kInfix:
      return memmem(word.data(), word.size(), pattern.data(), pattern.size()) != nullptr;
    default: return !word.empty() && IsWithinEdits(word, pattern, node.edits);
  }
}

bool FitsToken(const QueryNode& node, const CellTokens& token, uint64_t* work) {
  *work += kCompareWork;
  return node.kind == QueryNode::Kind::kAnyOf ? IsAnyOf(token, node)
                                              : FitsPattern(node, token.word, work);
}

bool QueryEvaluator::Matches(std::string_view cells, std::string_view next, std::string_view coarse,
                             std::string_view next_coarse) {
  cells_ = cells;
  coarse_cells_ = coarse;
  next_coarse_ = next_coarse;
  next_ = next;
  words_.reset();
  for (auto& distance : distances_) distance.reset();
  if (query_.nearest) {
    // A copy proves that there is a vector, and the cells may be in no cache.
    const size_t field = query_.distances.back().field;
    if (!CellOf(definition_, coarse, field).exists && !CellOf(definition_, cells, field).exists)
      return false;
  }
  return Holds(query_.root);
}

bool QueryEvaluator::Holds(const QueryNode& node) {
  using Node = QueryNode::Kind;
  work_ += kCompareWork;
  const auto holds = [this](const QueryNode& child) { return Holds(child); };
  const auto cell = [&] { return CellOf(definition_, cells_, node.field); };
  switch (node.kind) {
    case Node::kAnd: return std::ranges::all_of(node.children, holds);
    case Node::kOr: return std::ranges::any_of(node.children, holds);
    case Node::kNot: return !Holds(node.children[0]);
    case Node::kNear: return Distance(node.distance).has_value();
    case Node::kMissing: return LacksField(definition_, cells_, node.field);
    case Node::kRange:
    case Node::kCircle: return HasCode(node, cell().values);
    default: return HasToken(node, cell().values);
  }
}

bool QueryEvaluator::HasToken(const QueryNode& node, std::string_view values) {
  for (CellTokens token(values, meter_); token.Next();) {
    work_ += kCompareWork;
    if (node.kind == QueryNode::Kind::kAnyOf) {
      if (IsAnyOf(token, node)) return true;
    } else if (node.kind == QueryNode::Kind::kPhrase) {
      if (BeginsPhrase(token, node.words, &work_)) return true;
    } else if (FitsPattern(node, token.word, &work_)) {
      return true;
    }
  }
  return false;
}

bool QueryEvaluator::HasCode(const QueryNode& node, std::string_view values) {
  work_ += values.size();
  for (size_t at = 0; at < values.size() && GoesOn(meter_, kCompareWork); at += sizeof(uint64_t)) {
    const uint64_t code = GetFixed64(&values[at]);
    if (node.kind == QueryNode::Kind::kRange) {
      if (code >= node.least && code <= node.most) return true;
    } else {
      work_ += kGeoDistanceWork;
      if (DistanceWithin(node.circle, PointOfGeoCode(code))) return true;
    }
  }
  return false;
}

double QueryEvaluator::LeastDistance(size_t index) {
  const QueryDistance& from = query_.distances[index];
  const IndexField& field = definition_.fields[from.field];
  const size_t coarse = CoarseBytes(field.dimensions);
  if (coarse == 0 || coarse_cells_.empty()) return -std::numeric_limits<double>::infinity();
  coarse_.resize(distances_.size());
  std::optional<CoarseQuery>& known = coarse_[index];
  const CoarseQuery& query = known ? *known : known.emplace(field.metric, from.vector);
  const std::string_view values = CellOf(definition_, coarse_cells_, from.field).values;
  const std::string_view next = CellOf(definition_, next_coarse_, from.field).values;
  double least = INFINITY;
  for (size_t at = 0; at < values.size(); at += coarse) {
    const char* const copy = &values[at];
    least = std::min(least, query.LeastDistance(copy, next.empty() ? copy : next.data()));
    work_ += kCompareWork + coarse / 8;
  }
  return least;
}

bool QueryEvaluator::IsSurelyBehind(std::string_view rank) {
  if (!query_.nearest) return false;
  return NumberCode(LeastDistance(distances_.size() - 1)) >
         __builtin_bswap64(GetFixed64(rank.data()));
}

std::optional<float> QueryEvaluator::Distance(size_t index) {
  const QueryDistance& from = query_.distances[index];
  std::optional<float>& least = distances_[index];
  if (!least) {
    if (from.radius && LeastDistance(index) > *from.radius) return std::nullopt;
    const IndexField& field = definition_.fields[from.field];
    const size_t coarse = CoarseBytes(field.dimensions);
    const std::string_view values = CellOf(definition_, cells_, from.field).values;
    // After a coarse copy, the next row's whole vector is seldom needed.
    const std::string_view next = CellOf(definition_, coarse == 0 ? next_ : "", from.field).values;
    for (size_t at = 0; at < values.size(); at += from.vector.size()) {
      const float distance = VectorDistance(field.metric, from.vector, &values[at],
                                            next.empty() ? &values[at] : next.data());
      least = std::min(least.value_or(INFINITY), distance);
      work_ += kCompareWork + from.vector.size() / 8;
    }
  }
  return least && from.radius && *least > *from.radius ? std::nullopt : least;
}

void QueryEvaluator::AppendCode(uint64_t code) { PutFixed64(&rank_, __builtin_bswap64(code)); }

// A word scores only if all ANDs and phrases around it hold. Without `tests`, the caller needs no
// answer, and a word is gathered untested, because it scores 0 if it is missing.
bool QueryEvaluator::GatherLeaves(const QueryNode& node, bool tests) {
  using Node = QueryNode::Kind;
  const size_t before = leaves_.size();
  bool holds = node.kind == Node::kAnd;
  if (node.kind == Node::kAnd) {
    for (const QueryNode& child : node.children) holds = holds && GatherLeaves(child, tests);
  } else if (node.kind == Node::kOr) {
    for (const QueryNode& child : node.children) {
      const bool has_parts = child.kind == Node::kAnd || child.kind == Node::kPhrase;
      holds = GatherLeaves(child, tests || has_parts) || holds;
    }
  } else {
    holds = !tests || Holds(node);
    if (IsScoredLeaf(definition_, node)) leaves_.push_back(&node);
  }
  if (!holds) leaves_.resize(before);
  return holds;
}

double QueryEvaluator::Score() {
  if (!scorer_) return 0;
  if (!words_) words_ = scorer_->CountWords(cells_, meter_, &work_);
  leaves_.clear();
  GatherLeaves(query_.root, false);
  return scorer_->Score(cells_, *words_, leaves_, meter_, &work_);
}

std::string_view QueryEvaluator::RankOfScore(double score) {
  rank_.clear();
  AppendCode(~NumberCode(score));
  return rank_;
}

std::string_view QueryEvaluator::BestPossibleRank(std::span<const Fingerprint> fingerprints) {
  words_ = fingerprints.size();
  return RankOfScore(scorer_->Ceiling(fingerprints, &work_));
}

std::string_view QueryEvaluator::Rank() {
  if (is_by_key_) return {};
  if (ranks_by_score()) return RankOfScore(Score());
  if (!query_.nearest) return SortRank();
  rank_.clear();
  AppendCode(NumberCode(Distance(distances_.size() - 1).value_or(INFINITY)));
  return rank_;
}

//   rank := 0 value | 1            so a missing value is last in both directions
//   value := code:8, big endian | { byte, with 1 behind a 0 } 0 0        inverted for DESC
std::string_view QueryEvaluator::SortRank() {
  constexpr std::string_view kLast = "\1";
  if (!query_.sort) return {};
  rank_.assign(1, '\0');
  if (query_.sort->distance) {
    const auto distance = Distance(*query_.sort->distance);
    if (!distance) return kLast;
    AppendCode(NumberCode(*distance));
  } else if (const FieldCell cell = CellOf(definition_, cells_, *query_.sort->field);
             HasTokens(definition_.fields[*query_.sort->field].type)) {
    if (!cell.exists) return kLast;
    for (const char byte : cell.sort) {
      rank_ += byte;
      if (byte == '\0') rank_ += '\1';
    }
    rank_.append(2, '\0');
  } else {
    if (cell.values.empty()) return kLast;
    AppendCode(GetFixed64(cell.values.data()));
  }
  work_ += 4 * rank_.size();
  for (size_t i = 1; query_.descends && i < rank_.size(); ++i)
    rank_[i] = static_cast<char>(~rank_[i]);
  return rank_;
}

}  // namespace cartwheel
