// The rules for text, which documents and queries share: words, case, stop words and stems.
// A Language has a cache, so use it on one thread.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

struct sb_stemmer;

namespace cartwheel {

inline constexpr std::string_view kTextBlanks = " \t\n\v\f\r";

constexpr bool IsWordByte(char byte) {
  return (byte >= 'a' && byte <= 'z') || (byte >= 'A' && byte <= 'Z') ||
         (byte >= '0' && byte <= '9') || byte == '_' || static_cast<uint8_t>(byte) >= 0x80;
}
constexpr std::string_view WithoutOuterBlanks(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(kTextBlanks), text.size()));
  return text.substr(0, text.find_last_not_of(kTextBlanks) + 1);
}
// Turns UTF-8 into lower case. Other bytes stay.
void FoldCase(std::string* text);
// Cuts the next word from the text, in lower case and without escapes. Returns false at the end.
bool TakeTextWord(std::string_view* text, std::string* word);
// Whether that many insertions, deletions or replacements of characters make them equal.
bool IsWithinEdits(std::string_view a, std::string_view b, size_t edits);

// The languages that have stems, with blanks between them. All nodes must know the same ones, so
// this does not ask the library.
inline constexpr std::string_view kStemmedLanguages =
    "arabic armenian basque catalan danish dutch english finnish french german greek hindi "
    "hungarian indonesian irish italian lithuanian nepali norwegian portuguese romanian russian "
    "serbian spanish swedish tamil turkish yiddish";

class Language {
 public:
  // Without a list it has Redis's default stop words, which are English in every language. The name
  // is one of kStemmedLanguages.
  Language(const std::string& name, const std::optional<std::vector<std::string>>& stop_words);

  bool IsStopWord(std::string_view word) const;
  // The result may be a view of the word, and lasts until the next call.
  std::string_view Stem(std::string_view word);
  size_t cache_bytes() const { return cache_.size() * sizeof(CachedStem); }

 private:
  struct CachedStem {
    uint8_t word_bytes = 0;
    uint8_t stem_bytes = 0;
    char bytes[30] = {};  // the word, and then the stem
  };

  std::shared_ptr<sb_stemmer> stemmer_;
  std::vector<std::string> stop_words_;          // sorted
  std::array<uint32_t, 256> stop_lengths_ = {};  // by first byte: a bit for each length, modulo 32
  std::vector<CachedStem> cache_;                // by the word's hash; its size is a power of two
  size_t misses_ = 0;
};

}  // namespace cartwheel
