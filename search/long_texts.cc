#include "search/long_texts.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/coding.h"
#include "base/work_meter.h"
#include "search/language.h"

namespace cartwheel {

void AppendCellToken(std::string_view word, std::string_view stem, bool begins_value,
                     std::string* cells) {
  if (stem == word) stem = {};
  PutBytes(cells, word);
  PutVarint(cells, 2 * stem.size() + (begins_value ? 1 : 0));
  if (!stem.empty()) cells->append(stem);
}

void LongTexts::Add(size_t field, std::string_view text) {
  const size_t room = texts_.size() < kMostWords ? kMostBytes - bytes_ : 0;
  is_cut_ = is_cut_ || text.size() > room;
  if (room == 0) return;
  bytes_ += texts_.emplace_back(Text{field, std::string(text.substr(0, room))}).bytes.size();
}

uint64_t LongTexts::ReadSlice(const IndexDefinition& definition, std::string* cells) {
  constexpr uint64_t kSliceWork = 100'000;
  Language& language = *definition.language;
  std::string word;
  uint64_t work = 0;
  for (; !empty() && work < kSliceWork; work += kReadElementWork) {
    const Text& text = texts_[next_];
    std::string_view rest = std::string_view(text.bytes).substr(at_);
    const bool has_word = TakeTextWord(&rest, &word);
    const size_t end = text.bytes.size() - rest.size();
    work += 4 * (end - std::exchange(at_, end));
    if (has_word && language.IsStopWord(word)) continue;
    if (!has_word || words_ == kMostWords) {
      is_cut_ = is_cut_ || has_word;
      EndText(definition, cells);
      continue;
    }
    ++words_;
    AppendCellToken(word, definition.fields[text.field].no_stem ? "" : language.Stem(word),
                    std::exchange(begins_value_, false), &tokens_);
  }
  return work;
}

void LongTexts::EndText(const IndexDefinition& definition, std::string* cells) {
  const size_t field = texts_[next_++].field;
  at_ = 0;
  begins_value_ = true;
  if (!empty() && texts_[next_].field == field) return;
  cells->insert(GetFixed32(&(*cells)[sizeof(uint32_t) * field]), tokens_);
  for (size_t i = field; i < definition.fields.size(); ++i) {
    char* const at = &(*cells)[sizeof(uint32_t) * i];
    const auto end = static_cast<uint32_t>(GetFixed32(at) + tokens_.size());
    std::memcpy(at, &end, sizeof(end));
  }
  tokens_.clear();
}

}  // namespace cartwheel
