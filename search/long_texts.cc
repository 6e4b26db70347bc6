#include "search/long_texts.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/coding.h"
#include "base/memory_budgets.h"
#include "search/language.h"
#include "search/long_work.h"

namespace cartwheel {

void AppendCellToken(std::string_view word, std::string_view stem, bool begins_value,
                     std::string* cells) {
  if (stem == word) stem = {};
  PutBytes(cells, word);
  PutVarint(cells, 2 * stem.size() + (begins_value ? 1 : 0));
  if (!stem.empty()) cells->append(stem);
}

size_t AppendTextTokens(const IndexDefinition& definition, size_t field, std::string_view text,
                        size_t most, WorkMeter* meter, std::string* cells) {
  Language& language = *definition.language;
  size_t words = 0;
  for (std::string word;
       TakeTextWord(&text, &word) && GoesOn(meter, kReadElementWork + 4 * word.size());) {
    if (language.IsStopWord(word)) continue;
    if (++words > most) break;
    AppendCellToken(word, definition.fields[field].no_stem ? "" : language.Stem(word), words == 1,
                    cells);
  }
  return words;
}

void LongTexts::Add(size_t field, std::string_view text) {
  const size_t room = texts_.size() < kMostWords ? kMostLongTextBytes - bytes_ : 0;
  is_cut_ = is_cut_ || text.size() > room;
  if (room == 0) return;
  bytes_ += texts_.emplace_back(Text{field, std::string(text.substr(0, room))}).bytes.size();
}

bool LongTexts::MoveTo(const IndexDefinition& definition, WorkMeter* meter, std::string* cells) {
  // Growing would copy megabytes in one step. A word and its stem seldom need more than this.
  constexpr size_t kBytesForEachOfText = 3;
  size_t begin = sizeof(uint32_t) * definition.fields.size();
  std::string whole(begin, '\0');
  whole.reserve(cells->size() + kBytesForEachOfText * bytes_);
  size_t words = 0;
  auto text = texts_.begin();
  for (size_t field = 0; field < definition.fields.size(); ++field) {
    const size_t end = GetFixed32(&(*cells)[sizeof(uint32_t) * field]);
    AppendMetered(meter, std::string_view(*cells).substr(begin, end - begin), &whole);
    begin = end;
    for (; text != texts_.end() && text->field == field && words <= kMostWords; ++text)
      words += AppendTextTokens(definition, field, text->bytes, kMostWords - words, meter, &whole);
    const auto new_end = static_cast<uint32_t>(whole.size());
    std::memcpy(&whole[sizeof(new_end) * field], &new_end, sizeof(new_end));
  }
  *cells = std::move(whole.append(*cells, begin));
  return !std::exchange(*this, {}).is_cut_ && words <= kMostWords;
}

}  // namespace cartwheel
