#include "server/counters/shown_words.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>

#include "base/coding.h"

namespace cartwheel {
namespace {

constexpr size_t kMostWords = 32;
constexpr size_t kMostBytes = 128;

}  // namespace

// count { size bytes }: `size` is the word's full size, and `bytes` is the part that is kept.
[[gnu::noinline]] void PackWords(std::span<const std::string_view> words, std::string* packed) {
  packed->clear();
  Writer out(packed);
  out.Varint(words.size());
  const size_t kept = words.size() > kMostWords ? kMostWords - 1 : words.size();
  for (const std::string_view word : words.first(kept)) {
    out.Varint(word.size());
    out.Raw(word.substr(0, kMostBytes));
  }
}

std::vector<std::string> UnpackWords(std::string_view packed) {
  std::vector<std::string> words;
  Reader in(packed);
  const uint64_t count = in.Varint();
  while (!in.rest().empty()) {
    const uint64_t size = in.Varint();
    const size_t kept = std::min<size_t>(size, kMostBytes);
    std::string& word = words.emplace_back(in.Raw(kept));
    if (size > kept) word += fmt::format("... ({} more bytes)", size - kept);
  }
  if (words.size() < count) {
    words.push_back(fmt::format("... ({} more arguments)", count - words.size()));
  }
  return words;
}

}  // namespace cartwheel
