#include "search/scores.h"

#include <algorithm>
#include <cmath>

#include "base/hash.h"
#include "base/work_meter.h"
#include "search/cells.h"
#include "search/evaluator.h"
#include "search/language.h"

namespace cartwheel {
namespace {

// The constants k1 and b of BM25.
constexpr double kSaturation = 1.2;
constexpr double kLengthShare = 0.75;
// This keeps every score finite.
constexpr double kMostScoreWeight = 1e50;

Fingerprint FingerprintOf(std::string_view stem) { return static_cast<Fingerprint>(Hash64(stem)); }

void AddFingerprints(const IndexDefinition& definition, bool has_stems, ScoredTerm* term) {
  const auto add = [term](std::string_view stem) {
    const Fingerprint fingerprint = FingerprintOf(stem);
    if (std::ranges::count(term->fingerprints, fingerprint) == 0)
      term->fingerprints.push_back(fingerprint);
  };
  for (const std::string& text : term->word.words) {
    const std::string_view stem = has_stems ? definition.language->Stem(text) : "";
    add(stem.empty() ? text : stem);
  }
  if (!term->word.stem.empty()) add(term->word.stem);
}

void AddScoredWord(const IndexDefinition& definition, const QueryNode& leaf, QueryNode word,
                   std::vector<ScoredTerm>* terms) {
  ScoredTerm& term = terms->emplace_back(ScoredTerm{&leaf, std::move(word)});
  if (term.word.kind == QueryNode::Kind::kAnyOf)
    AddFingerprints(definition, !definition.fields[leaf.field].no_stem, &term);
}

void AddScoredTerms(const IndexDefinition& definition, const QueryNode& node,
                    std::vector<ScoredTerm>* terms) {
  using Node = QueryNode::Kind;
  if (node.kind == Node::kAnd || node.kind == Node::kOr) {
    for (const QueryNode& child : node.children) AddScoredTerms(definition, child, terms);
  } else if (node.kind == Node::kPhrase) {
    for (const std::string& word : node.words)
      AddScoredWord(definition, node, {Node::kAnyOf, node.field, {}, {word}}, terms);
  } else if (IsScoredLeaf(definition, node)) {
    AddScoredWord(definition, node, node, terms);
  }
}

size_t CountFingerprint(std::span<const Fingerprint> all, Fingerprint wanted) {
  // The compiler turns a loop of this fixed length into a few vector instructions.
  constexpr size_t kLanes = 16;
  size_t count = 0;
  for (; all.size() >= kLanes; all = all.subspan(kLanes)) {
    uint16_t equal = 0;
    for (size_t i = 0; i < kLanes; ++i) equal += all[i] == wanted ? 1 : 0;
    count += equal;
  }
  return count + static_cast<size_t>(std::ranges::count(all, wanted));
}

size_t CountFitting(const QueryNode& word, std::string_view values, WorkMeter* meter,
                    uint64_t* work) {
  size_t count = 0;
  if (word.kind != QueryNode::Kind::kPrefix) {
    for (CellTokens token(values, meter); token.Next();)
      count += FitsToken(word, token, work) ? 1 : 0;
    return count;
  }
  // A search counts a prefix in each of its matches. One byte rules out most words.
  const std::string_view prefix = word.words[0];
  for (CellTokens token(values, meter); token.Next();) {
    if (token.word.size() >= prefix.size() && token.word[prefix.size() - 1] == prefix.back())
      count += token.word.starts_with(prefix) ? 1 : 0;
  }
  *work += values.size();
  return count;
}

double TermScore(double factor, size_t count, double damping) {
  const auto times = static_cast<double>(count);
  return count == 0 ? 0 : factor * (times * (kSaturation + 1) / (times + damping));
}

}  // namespace

bool TakeScoreOption(OptionWords* words, SearchRequest* request) {
  if (words->Take("WITHSCORES")) {
    request->with_scores = true;
  } else if (words->Take("SCORER")) {
    // redis-py sends TFIDF with every aggregation.
    request->names_scorer = words->Take("BM25STD") || words->Take("BM25") || words->Take("TFIDF");
    if (!request->names_scorer) words->Refuse("SCORER", "BM25STD");
  } else {
    return false;
  }
  return true;
}

bool IsScoredLeaf(const IndexDefinition& definition, const QueryNode& node) {
  return !node.words.empty() && definition.fields[node.field].type == FieldType::kText;
}

std::vector<ScoredTerm> ScoredTermsOf(const SearchRequest& request) {
  std::vector<ScoredTerm> terms;
  AddScoredTerms(*request.definition, request.query->root, &terms);
  return terms;
}

void AddFingerprintsOfAllFields(const IndexDefinition& definition, ScoredTerm* term) {
  for (const bool has_stems : {false, true}) AddFingerprints(definition, has_stems, term);
}

bool NeedsScoreBasis(const SearchRequest& request) {
  const bool ranks = (request.definition->ranks_text || request.names_scorer) && !request.nearest &&
                     !request.query->sort;
  return (ranks || request.with_scores) && request.wanted() != 0 && !ScoredTermsOf(request).empty();
}

ScoreBasis BasisOfCounts(const SearchRequest& request, std::span<const uint64_t> counts) {
  const auto count_at = [counts](size_t i) {
    return i < counts.size() ? static_cast<double>(counts[i]) : 0;
  };
  const double documents = count_at(0);
  ScoreBasis basis;
  if (documents > 0 && count_at(1) > 0) basis.mean_words = count_at(1) / documents;
  for (const ScoredTerm& term : ScoredTermsOf(request)) {
    const double having = std::min(documents, count_at(kFirstTermCount + basis.idfs.size()));
    basis.idfs.push_back(
        term.fingerprints.empty() ? 1 : std::log(1 + (documents - having + 0.5) / (having + 0.5)));
  }
  return basis;
}

void ReadFingerprints(const IndexDefinition& definition, std::string_view cells, WorkMeter* meter,
                      std::vector<Fingerprint>* fingerprints) {
  absl::InlinedVector<Fingerprint, 256> read;
  ForEachTextToken(definition, cells, meter, [&read](size_t, const CellTokens& token) {
    read.push_back(FingerprintOf(token.stem.empty() ? token.word : token.stem));
  });
  if (2 * read.size() < fingerprints->capacity()) *fingerprints = std::vector<Fingerprint>();
  fingerprints->assign(read.begin(), read.end());
}

TextScorer::TextScorer(const SearchRequest& request)
    : definition_(*request.definition),
      mean_words_(request.basis->mean_words),
      terms_(ScoredTermsOf(request)) {
  const std::vector<double>& idfs = request.basis->idfs;
  for (const ScoredTerm& term : terms_) {
    double factor = factors_.size() < idfs.size() ? idfs[factors_.size()] : 1;
    for (const double weight :
         {definition_.fields[term.word.field].weight, term.leaf->weight, definition_.score})
      factor *= (weight < kMostScoreWeight ? weight : kMostScoreWeight);
    factors_.push_back(factor);
  }
}

double TextScorer::Damping(size_t words) const {
  return kSaturation * (1 - kLengthShare + kLengthShare * static_cast<double>(words) / mean_words_);
}

size_t TextScorer::CountWords(std::string_view cells, WorkMeter* meter, uint64_t* work) const {
  size_t words = 0;
  ForEachTextToken(definition_, cells, meter, [&words](size_t, const CellTokens&) { ++words; });
  *work += words * kCompareWork;
  return words;
}

double TextScorer::Score(std::string_view cells, size_t words,
                         std::span<const QueryNode* const> leaves, WorkMeter* meter,
                         uint64_t* work) const {
  const double damping = Damping(words);
  double score = 0;
  size_t i = 0;
  for (const QueryNode* const leaf : leaves) {
    while (i < terms_.size() && terms_[i].leaf != leaf) ++i;
    for (; i < terms_.size() && terms_[i].leaf == leaf; ++i) {
      const std::string_view values = CellOf(definition_, cells, leaf->field).values;
      score += TermScore(factors_[i], CountFitting(terms_[i].word, values, meter, work), damping);
    }
  }
  return score;
}

// It adds in the same order as Score, so that rounding cannot put it below that.
double TextScorer::Ceiling(std::span<const Fingerprint> fingerprints, uint64_t* work) const {
  const double damping = Damping(fingerprints.size());
  double score = 0;
  for (size_t i = 0; i < terms_.size(); ++i) {
    size_t count = terms_[i].fingerprints.empty() ? fingerprints.size() : 0;
    for (const Fingerprint wanted : terms_[i].fingerprints)
      count += CountFingerprint(fingerprints, wanted);
    score += TermScore(factors_[i], count, damping);
  }
  *work += terms_.size() * (kCompareWork + fingerprints.size() / 4);
  return score;
}

}  // namespace cartwheel
