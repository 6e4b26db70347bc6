#include "search/language.h"

#include <libstemmer.h>
#include <utf8proc.h>

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/hash.h"
#include "base/sort.h"
#include "base/text.h"
#include "base/utf8.h"

namespace cartwheel {
namespace {

constexpr std::string_view kDefaultStopWords =
    "a an and are as at be but by for if in into is it no not of on or such that the their then "
    "there these they this to was will with";
constexpr size_t kLeastStemmedBytes = 4;  // Redis's MINSTEMLEN
constexpr size_t kMostStemmedBytes = 128;
constexpr size_t kMostCachedStems = 16384;

void FoldUnicode(std::string* text) {
  std::string folded;
  for (std::string_view rest = *text; !rest.empty();) {
    utf8proc_int32_t code = 0;
    const auto length =
        utf8proc_iterate(reinterpret_cast<const uint8_t*>(rest.data()), std::ssize(rest), &code);
    if (length > 1) {
      uint8_t bytes[4];
      const size_t count = utf8proc_encode_char(utf8proc_tolower(code), bytes);
      folded.append(reinterpret_cast<const char*>(bytes), count);
    } else {
      folded += rest.front();
    }
    rest.remove_prefix(length > 1 ? length : 1);
  }
  *text = std::move(folded);
}

std::string_view TakeCharacter(std::string_view* text) {
  const bool is_wide = !text->empty() && static_cast<uint8_t>(text->front()) >= 0x80;
  const auto character = text->substr(0, is_wide ? std::max<size_t>(CharacterBytes(*text), 1) : 1);
  text->remove_prefix(character.size());
  return character;
}

}  // namespace

void FoldCase(std::string* text) {
  uint8_t all_bits = 0;
  for (char& byte : *text) {
    all_bits |= static_cast<uint8_t>(byte);
    if (byte >= 'A' && byte <= 'Z') byte = static_cast<char>(byte - 'A' + 'a');
  }
  if (all_bits >= 0x80) FoldUnicode(text);
}

bool TakeTextWord(std::string_view* text, std::string* word) {
  word->clear();
  const char* at = text->data();
  const char* const end = at + text->size();
  while (at != end) {
    const char* const begin = at;
    while (at != end && IsWordByte(*at)) ++at;
    word->append(begin, at - begin);
    if (at == end) break;
    // A double quote separates even if it is escaped, so that escaped JSON has words.
    if (*at++ == '\\' && at != end && *at != '"') {
      word->push_back(*at++);
    } else if (!word->empty()) {
      break;
    }
  }
  text->remove_prefix(at - text->data());
  FoldCase(word);
  return !word->empty();
}

bool IsWithinEdits(std::string_view a, std::string_view b, size_t edits) {
  if (edits == 0) return a == b;
  while (!a.empty() || !b.empty()) {
    const std::string_view whole_a = a;
    const std::string_view whole_b = b;
    if (TakeCharacter(&a) == TakeCharacter(&b)) continue;
    return IsWithinEdits(a, b, edits - 1) || IsWithinEdits(whole_a, b, edits - 1) ||
           IsWithinEdits(a, whole_b, edits - 1);
  }
  return true;
}

Language::Language(const std::string& name,
                   const std::optional<std::vector<std::string>>& stop_words)
    : stemmer_(sb_stemmer_new(name.c_str(), "UTF_8"), sb_stemmer_delete) {
  const auto usual = SplitAt(kDefaultStopWords, " ");
  stop_words_ = stop_words.value_or(std::vector<std::string>(usual.begin(), usual.end()));
  for (std::string& word : stop_words_) {
    FoldCase(&word);
    stop_lengths_[static_cast<uint8_t>(word[0])] |= 1U << word.size() % 32;
  }
  Sort(&stop_words_);
}

bool Language::IsStopWord(std::string_view word) const {
  return !word.empty() &&
         (stop_lengths_[static_cast<uint8_t>(word[0])] >> word.size() % 32 & 1) != 0 &&
         std::binary_search(stop_words_.begin(), stop_words_.end(), word);
}

std::string_view Language::Stem(std::string_view word) {
  if (!stemmer_) return word;  // an older libstemmer lacks some languages
  if (word.size() < kLeastStemmedBytes || word.size() > kMostStemmedBytes) return word;
  if (word.back() >= '0' && word.back() <= '9') return word;  // identifiers would flood the cache
  if (misses_ >= cache_.size() && cache_.size() < kMostCachedStems)
    cache_.assign(std::max<size_t>(16, 4 * cache_.size()), {});
  CachedStem& cached = cache_[Hash64(word) & (cache_.size() - 1)];
  if (word == std::string_view(cached.bytes, cached.word_bytes))
    return {cached.bytes + cached.word_bytes, cached.stem_bytes};
  ++misses_;
  // The stemmer expects valid UTF-8.
  for (std::string_view rest = word; !rest.empty(); TakeCharacter(&rest)) {
    if (CharacterBytes(rest) == 0) return word;
  }
  const sb_symbol* const bytes =
      sb_stemmer_stem(stemmer_.get(), reinterpret_cast<const sb_symbol*>(word.data()),
                      static_cast<int>(word.size()));
  CHECK(bytes != nullptr);
  const std::string_view stem(reinterpret_cast<const char*>(bytes),
                              sb_stemmer_length(stemmer_.get()));
  if (stem.empty()) return word;
  if (word.size() + stem.size() <= sizeof(cached.bytes)) {
    cached.word_bytes = word.copy(cached.bytes, word.size());
    cached.stem_bytes = stem.copy(cached.bytes + word.size(), stem.size());
  }
  return stem;
}

}  // namespace cartwheel
