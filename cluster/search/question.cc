#include "cluster/search/question.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "base/coding.h"
#include "base/memory_budgets.h"
#include "storage/position.h"

namespace cartwheel::searching {
namespace {

void PutTexts(std::string* out, const std::vector<std::string>& texts) {
  PutVarint(out, texts.size());
  for (const std::string& text : texts) PutBytes(out, text);
}

uint32_t NumberUpTo(uint32_t most, Reader* in) {
  const uint64_t number = in->Varint();
  if (number > most) in->Fail();
  return in->ok() ? static_cast<uint32_t>(number) : 0;
}

std::vector<std::string> ReadTexts(Reader* in) {
  constexpr uint32_t kMostTexts = 1 << 20;
  std::vector<std::string> texts;
  for (uint32_t left = NumberUpTo(kMostTexts, in); left > 0 && in->ok(); --left)
    texts.emplace_back(in->Bytes());
  return texts;
}

constexpr uint8_t kRoundFlag = 4;

void PutRound(std::string* out, const SearchRound& round) {
  out->push_back(static_cast<char>((round.after ? 1 : 0) | (round.is_by_key ? 2 : 0) |
                                   (round.lists_tags ? 4 : 0) | (round.keeps_quotes ? 8 : 0)));
  PutVarint(out, round.offset);
  PutVarint(out, round.limit);
  if (!round.after) return;
  PutBytes(out, round.after->rank);
  PutBytes(out, round.after->key);
}

SearchRound ReadRound(Reader* in) {
  const uint8_t flags = in->Byte();
  SearchRound round{NumberUpTo(kMostSearchResults, in), NumberUpTo(kMostSearchResults, in)};
  if ((flags & 1) != 0) round.after = {std::string(in->Bytes()), std::string(in->Bytes())};
  round.is_by_key = (flags & 2) != 0;
  round.lists_tags = (flags & 4) != 0;
  round.keeps_quotes = (flags & 8) != 0;
  return round;
}

FoundDocument ReadFound(Reader* in) {
  FoundDocument found;
  found.hit.rank = in->Bytes();
  found.hit.key = in->Bytes();
  found.final_rank = in->Bytes();
  if (!MayName(0, found.hit.key)) in->Fail();
  for (uint64_t left = in->Varint(); left > 0 && in->ok(); --left) {
    const std::string_view name = in->Bytes();
    found.contents.emplace_back(name, in->Bytes());
  }
  return found;
}

// --- scores

constexpr uint8_t kCountsFlag = 32;
constexpr uint8_t kScoresFlag = 64;
constexpr uint32_t kMostScoredTerms = 1 << 16;

void PutReal(std::string* out, double number) { PutFixed64(out, std::bit_cast<uint64_t>(number)); }

double RealWithin(double least, double most, Reader* in) {
  const auto number = std::bit_cast<double>(in->Fixed64());
  if (!(number >= least && number <= most)) in->Fail();
  return number;
}

void PutBasis(std::string* out, const ScoreBasis& basis) {
  PutReal(out, basis.mean_words);
  PutVarint(out, basis.idfs.size());
  for (const double idf : basis.idfs) PutReal(out, idf);
}

// Within these bounds every score is finite. Counts of 64 bits cannot leave them.
ScoreBasis ReadBasis(Reader* in) {
  ScoreBasis basis{RealWithin(1e-20, 1e20, in)};
  for (uint32_t left = NumberUpTo(kMostScoredTerms, in); left > 0 && in->ok(); --left)
    basis.idfs.push_back(RealWithin(0, 100, in));
  return basis;
}

// Appends the counts and the scores, if there are any, and sets their flags.
void PutScoring(std::string* out, const Matches& matches) {
  if (!matches.counts.empty()) {
    out->front() |= kCountsFlag;
    PutVarint(out, matches.counts.size());
  }
  for (const PartitionCounts& counts : matches.counts) {
    PutVarint(out, counts.size());
    for (const auto& [partition, count] : counts) {
      PutVarint(out, partition);
      PutVarint(out, count);
    }
  }
  if (std::ranges::all_of(matches.hits, [](const auto& found) { return found.score == 0; })) return;
  out->front() |= kScoresFlag;
  for (const FoundDocument& found : matches.hits) PutReal(out, found.score);
}

void ReadScoring(uint8_t flags, Reader* in, Matches* matches) {
  uint32_t lists = (flags & kCountsFlag) != 0 ? NumberUpTo(kMostScoredTerms, in) : 0;
  for (; lists > 0 && in->ok(); --lists) {
    PartitionCounts& counts = matches->counts.emplace_back();
    for (uint32_t left = NumberUpTo(kSlotCount, in); left > 0 && in->ok(); --left) {
      const uint32_t partition = NumberUpTo(kSlotCount - 1, in);
      counts.emplace_back(partition, in->Varint());
    }
  }
  if ((flags & kScoresFlag) == 0) return;
  for (FoundDocument& found : matches->hits) found.score = RealWithin(0, 1e300, in);
}

}  // namespace

void Question::Add(uint32_t partition) {
  if (partitions.size() <= partition / 8) partitions.resize(partition / 8 + 1);
  partitions[partition / 8] = static_cast<char>(partitions[partition / 8] | 1 << partition % 8);
}

SearchResult<SearchRequest> Question::Parse(SharedDefinition of) const {
  auto request =
      ParseSearchRequest(std::move(of), std::vector<std::string_view>(words.begin(), words.end()));
  if (request) request->basis = basis;
  if (request && round) request->Narrow(*round);
  return request;
}

std::string Question::Encode() const {
  std::string out;
  PutVarint(&out, db);
  PutBytes(&out, name);
  PutFixed64(&out, definition);
  PutVarint(&out, placement);
  PutVarint(&out, most);
  out.push_back(static_cast<char>((is_strict ? 1 : 0) | (readable ? 2 : 0) |
                                  (round ? kRoundFlag : 0) | (asks_for_counts ? kCountsFlag : 0) |
                                  (basis ? kScoresFlag : 0)));
  PutBytes(&out, partitions);
  PutTexts(&out, words);
  PutTexts(&out, readable.value_or(std::vector<std::string>()));
  if (basis) PutBasis(&out, *basis);
  if (round) PutRound(&out, *round);
  return out;
}

std::optional<Question> Question::Decode(std::string_view bytes) {
  Reader in(bytes);
  Question question;
  question.db = NumberUpTo(kSelectableDatabases - 1, &in);
  question.name = in.Bytes();
  question.definition = in.Fixed64();
  question.placement = in.Varint();
  question.most = NumberUpTo(kMostListedHits, &in);
  const uint8_t flags = in.Byte();
  question.is_strict = (flags & 1) != 0;
  question.partitions = in.Bytes();
  question.words = ReadTexts(&in);
  question.readable = ReadTexts(&in);
  if ((flags & 2) == 0) question.readable.reset();
  question.asks_for_counts = (flags & kCountsFlag) != 0;
  if ((flags & kScoresFlag) != 0) question.basis = ReadBasis(&in);
  if ((flags & kRoundFlag) != 0) question.round = ReadRound(&in);
  if (!in.ok() || question.words.empty()) return std::nullopt;
  return question;
}

std::string Matches::Encode() const {
  std::string out(
      1, static_cast<char>((has_more ? 1 : 0) | (is_behind ? 2 : 0) | (is_inherited ? 4 : 0)));
  PutVarint(&out, tallies.size());
  for (const auto& [partition, tally] : tallies) {
    PutVarint(&out, partition);
    PutVarint(&out, tally.matches);
    PutFixed64(&out, tally.sum);
    PutVarint(&out, tally.failures);
  }
  PutVarint(&out, hits.size());
  for (const FoundDocument& found : hits) {
    PutBytes(&out, found.hit.rank);
    PutBytes(&out, found.hit.key);
    PutBytes(&out, found.final_rank);
    PutVarint(&out, found.contents.size());
    for (const auto& [name, value] : found.contents) {
      PutBytes(&out, name);
      PutBytes(&out, value);
    }
  }
  for (const uint64_t figure : {figures.terms, figures.records, figures.bytes})
    PutVarint(&out, figure);
  PutVarint(&out, figures.built_permille);
  PutBytes(&out, figures.last_failure);
  PutBytes(&out, figures.last_failed_key);
  PutScoring(&out, *this);
  return out;
}

std::optional<Matches> Matches::Decode(std::string_view bytes) {
  Reader in(bytes);
  Matches matches;
  const uint8_t flags = in.Byte();
  matches.has_more = (flags & 1) != 0;
  matches.is_inherited = (flags & 4) != 0;
  matches.is_behind = (flags & 2) != 0;
  for (uint32_t left = NumberUpTo(kSlotCount, &in); left > 0 && in.ok(); --left) {
    Tally& tally = matches.tallies[NumberUpTo(kSlotCount - 1, &in)];
    tally = {in.Varint(), in.Fixed64(), in.Varint()};
  }
  for (uint32_t left = NumberUpTo(kMostListedHits, &in); left > 0 && in.ok(); --left)
    matches.hits.push_back(ReadFound(&in));
  IndexFigures& read = matches.figures;
  for (uint64_t* const figure : {&read.terms, &read.records, &read.bytes}) *figure = in.Varint();
  read.built_permille = NumberUpTo(1000, &in);
  read.last_failure = in.Bytes();
  read.last_failed_key = in.Bytes();
  ReadScoring(flags, &in, &matches);
  if (!in.ok()) return std::nullopt;
  return matches;
}

size_t BytesOf(const FoundDocument& found) {
  if (!found.error.empty()) return kMostFoundBytes + 1;  // its contents alone were too large
  size_t bytes = found.hit.rank.size() + found.hit.key.size() + found.final_rank.size();
  for (const auto& pair : found.contents)
    bytes += sizeof(pair) + pair.first.size() + pair.second.size();
  return bytes;
}

}  // namespace cartwheel::searching
