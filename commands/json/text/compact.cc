#include "commands/json/text/compact.h"

#include <absl/container/flat_hash_map.h>
#include <absl/container/inlined_vector.h>

#include <algorithm>
#include <bitset>
#include <charconv>
#include <cmath>
#include <span>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "commands/json/text/pieces.h"
#include "commands/json/text/refusal.h"
#include "commands/json/text/scan.h"
#include "values/json_printing.h"

namespace cartwheel {
namespace {

// Passes once over a text whose grammar is right. It copies the parts that are compact already.
class JsonCompactor {
 public:
  JsonCompactor(std::string_view text, WorkMeter* meter) : text_(text), meter_(meter) {}

  // Returns false for a fault that the grammar does not show.
  bool Run() {
    constexpr size_t kPieceBytes = 32 << 10;
    result_.json.reserve(text_.size());
    for (size_t at = 0; at < text_.size() && is_right_;) {
      const size_t begin = at;
      const size_t end = std::min(text_.size(), at + kPieceBytes);
      while (at < end) at = Token(at);
      Spend(meter_, 2 * kJsonByteWork * (at - begin));
    }
    Omit(text_.size(), text_.size());
    return is_right_ && result_.depth <= kMostJsonDepth;
  }
  CompactText Take() { return std::move(result_); }

 private:
  struct Open {
    size_t begin;  // in the result
    size_t first_name;
  };

  // Copies the text up to `begin`. The next copy starts at `end`.
  void Omit(size_t begin, size_t end) {
    result_.json.append(text_.data() + copied_, begin - copied_);
    copied_ = end;
  }

  // These return the index behind the token.
  size_t Token(size_t at) {
    const char byte = text_[at];
    if (byte == '"') return String(at);
    if (byte == ',') return at + 1;
    switch (byte) {
      case ':': names_.push_back(Hash64(last_string_)); return at + 1;
      case '[':
      case '{':
        open_.push_back({result_.json.size() + at - copied_, names_.size()});
        result_.depth = std::max(result_.depth, open_.size());
        return at + 1;
      case ']':
      case '}': return Close(at + 1);
      case 'n':
      case 't': return at + std::string_view("true").size();
      case 'f': return at + std::string_view("false").size();
      default: return byte == '-' || IsJsonDigit(byte) ? Number(at) : Blanks(at);
    }
  }

  size_t Blanks(size_t begin) {
    // Some versions of simdjson accept a byte order mark, or a NUL behind a scalar.
    const char byte = text_[begin];
    if (byte != ' ' && byte != '\n' && byte != '\t' && byte != '\r') is_right_ = false;
    size_t end = begin + 1;
    while (end < text_.size() && text_[end] == ' ') ++end;
    Omit(begin, end);
    return end;
  }

  size_t String(size_t begin) {
    const size_t stop = FindQuoteOrEscape(text_, begin + 1);
    if (text_[stop] == '"') {
      last_string_ = {text_.data() + begin + 1, stop - begin - 1};
      return stop + 1;
    }
    const size_t end = EndOfJsonString(text_, begin);
    room_.clear();
    if (!AppendUnescaped(InsideQuotes(text_.substr(begin, end - begin)), &room_)) is_right_ = false;
    last_string_ = room_;
    Omit(begin, end);
    AppendJsonString(room_, &result_.json);
    return end;
  }

  size_t Number(size_t begin) {
    size_t end = begin;
    // Passes one byte, and the digits behind it.
    const auto pass = [&] {
      for (++end; end < text_.size() && IsJsonDigit(text_[end]);) ++end;
      return end < text_.size() ? text_[end] : ' ';
    };
    char next = pass();
    const bool has_point = next == '.';
    if (has_point) next = pass();
    const bool has_exponent = next == 'e' || next == 'E';
    if (has_exponent) {
      ++end;
      pass();
    }
    const std::string_view number = text_.substr(begin, end - begin);
    if (!has_exponent && (has_point ? IsShortest(number) : IsKeptInteger(number))) return end;
    const double real = number == "-0" ? -0.0 : ReadJsonNumber(number).real;
    if (!std::isfinite(real)) is_right_ = false;
    Omit(begin, end);
    AppendJsonDouble(real, &result_.json);
    return end;
  }

  // A double keeps any 15 digits.
  static bool IsShortest(std::string_view decimal) {
    if (decimal.starts_with('-')) decimal.remove_prefix(1);
    return decimal.size() <= 16 && (decimal.back() != '0' || decimal.ends_with(".0")) &&
           !decimal.starts_with("0.00000");
  }

  static bool IsKeptInteger(std::string_view digits) {
    constexpr size_t kSureDigits = 18;
    if (digits.size() <= kSureDigits) return digits != "-0";
    uint64_t large = 0;
    return ReadJsonNumber(digits).integer ||
           std::from_chars(digits.begin(), digits.end(), large).ec == std::errc();
  }

  size_t Close(size_t end) {
    const Open open = open_.back();
    open_.pop_back();
    if (HasRepeats(std::span(names_).subspan(open.first_name))) {
      Omit(end, end);
      DropRepeats(open.begin);
    }
    names_.resize(open.first_name);
    return end;
  }

  bool HasRepeats(std::span<uint64_t> hashes) {
    constexpr size_t kBits = 512;
    if (hashes.size() > kBits / 4) {
      SortMetered(meter_, &hashes, std::less<>());
      return std::ranges::adjacent_find(hashes) != hashes.end();
    }
    std::bitset<kBits> seen;
    for (auto at = hashes.begin(); at != hashes.end(); ++at) {
      if (seen[*at % kBits] && std::find(hashes.begin(), at, *at) != at) return true;
      seen[*at % kBits] = true;
    }
    return false;
  }

  // Rewrites the object at the result's end. A name keeps its first place and its last value.
  [[gnu::noinline]] void DropRepeats(size_t begin) {
    const std::string copy = result_.json.substr(begin);
    const std::string_view object = copy;
    std::vector<std::string_view> members;
    absl::flat_hash_map<std::string_view, size_t> index_of_name;
    for (size_t at = 1; at < object.size();) {
      const std::string_view member = object.substr(at, EndOfJsonValue(object, at) - at);
      const std::string_view name = member.substr(0, EndOfJsonString(member, 0));
      const size_t index = index_of_name.try_emplace(name, members.size()).first->second;
      members.resize(index_of_name.size());
      members[index] = member;
      at += member.size() + 1;
      Spend(meter_, kReadElementWork + kJsonByteWork * member.size());
    }
    result_.json.resize(begin + 1);
    for (const std::string_view member : members) result_.json.append(member).push_back(',');
    result_.json.back() = '}';
  }

  const std::string_view text_;
  WorkMeter* const meter_;
  CompactText result_;
  bool is_right_ = true;
  size_t copied_ = 0;  // the result stands for the text before this index
  absl::InlinedVector<Open, 16> open_;
  absl::InlinedVector<uint64_t, 64> names_;  // the hashes of the names in the open objects
  std::string_view last_string_;             // without escapes
  std::string room_;
};

}  // namespace

std::expected<CompactText, std::string> ParseJson(std::string_view text, WorkMeter* meter) {
  JsonCompactor compactor(text, meter);
  if (CheckJsonInPieces(text, meter) && compactor.Run()) return compactor.Take();
  std::string line = WhyNoJson(text, meter);
  // A library refuses a right text only for lack of memory.
  if (line.empty()) line = "OOM not enough memory to parse this JSON";
  return std::unexpected(std::move(line));
}

}  // namespace cartwheel
