#include "cluster/search/question.h"

#include <algorithm>
#include <utility>

#include "base/coding.h"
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

}  // namespace

void Question::Add(uint32_t partition) {
  if (partitions.size() <= partition / 8) partitions.resize(partition / 8 + 1);
  partitions[partition / 8] = static_cast<char>(partitions[partition / 8] | 1 << partition % 8);
}

SearchResult<SearchRequest> Question::Parse(SharedDefinition of) const {
  return ParseSearchRequest(std::move(of),
                            std::vector<std::string_view>(words.begin(), words.end()));
}

std::string Question::Encode() const {
  std::string out;
  PutVarint(&out, db);
  PutBytes(&out, name);
  PutFixed64(&out, definition);
  PutVarint(&out, placement);
  PutVarint(&out, most);
  out.push_back(static_cast<char>((is_strict ? 1 : 0) | (readable ? 2 : 0)));
  PutBytes(&out, partitions);
  PutTexts(&out, words);
  PutTexts(&out, readable.value_or(std::vector<std::string>()));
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
