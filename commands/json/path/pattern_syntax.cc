#include "commands/json/path/pattern_syntax.h"

#include <absl/strings/ascii.h>
#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <optional>
#include <utility>

#include "base/utf8.h"

namespace cartwheel {
namespace {

// Unicode's word characters (UTS 18, annex C), and the other categories.
constexpr std::string_view kWordMembers = R"(\pL\p{Nd}\pM\p{Pc}\p{Nl}\x{200c}-\x{200d})";
constexpr std::string_view kNonWordMembers =
    R"(\pZ\p{Po}\pC\pS\p{Pd}\p{Ps}\p{Pe}\p{Pi}\p{Pf}\p{No})";

// The first error empties the rest of the pattern, which ends all loops.
class PatternRewriter {
 public:
  PatternRewriter(std::string_view pattern, CountedGroups groups)
      : rest_(pattern), counted_(groups) {}

  tl::expected<RewrittenPattern, std::string> Run() {
    while (!rest_.empty()) Item();
    if (!error_.empty()) return tl::make_unexpected(std::move(error_));
    Here();
    return std::move(out_);
  }

 private:
  static constexpr uint32_t kEndless = UINT32_MAX;
  static constexpr uint32_t kMostCount = 1000;
  static constexpr uint64_t kCodePoints = 0x110000;

  struct Repeat {
    uint32_t least = 0;
    uint32_t most = kEndless;
  };
  struct Group {
    size_t begin;  // in the result
    bool ignored_case;
  };

  void Fail(std::string_view reason) {
    if (error_.empty()) error_ = reason;
    rest_ = {};
  }
  std::string_view TakeBytes(size_t count) {
    const std::string_view taken = rest_.substr(0, count);
    rest_.remove_prefix(taken.size());
    return taken;
  }
  bool Take(std::string_view token) {
    return rest_.starts_with(token) && !TakeBytes(token.size()).empty();
  }
  std::string_view TakeThrough(char last) {
    const size_t at = rest_.find(last);
    if (at == std::string_view::npos) Fail(fmt::format("missing {}", last));
    return TakeBytes(at + 1);
  }
  // The item that the next output begins.
  PatternItem& Here() {
    out_.items.resize(out_.text.size() + 1);
    return out_.items.back();
  }

  void Item() {
    if (Take("(")) return Open();
    if (Take(")")) return Close();
    if (Take("[")) return Character(Class());
    if (Take(".")) return Character(".");
    if (Take("\\Q")) return Quotation();
    if (Take("\\b")) return Boundary("(?:(?<={0})(?!{0})|(?<!{0})(?={0}))");
    if (Take("\\B")) return Boundary("(?:(?<={0})(?={0})|(?<!{0})(?!{0}))");
    if (Take("\\W")) return Character(Bracketed("^", kWordMembers));
    if (Take("\\w")) return Character(Bracketed("", kWordMembers));
    if (Take("|")) {
      out_.text += '|';
      if (!groups_.empty()) Here().is_join = true;
      return;
    }
    for (const std::string_view anchor : {"^", "$", "\\A", "\\z"}) {
      if (Take(anchor)) return Assertion(anchor);
    }
    if (TakeRepeat()) return Fail("a repeat follows nothing that can repeat");
    Character(Take("\\") ? Escape() : Literal());
  }

  // --- repeats

  std::optional<Repeat> TakeCounts() {
    if (!rest_.starts_with('{')) return std::nullopt;
    const char* at = rest_.data() + 1;
    const char* const end = rest_.data() + rest_.size();
    const auto count = [&]() -> std::optional<uint32_t> {
      uint32_t number = kMostCount + 1;
      const char* const begin = std::exchange(at, std::from_chars(at, end, number).ptr);
      return at == begin ? std::nullopt : std::optional(std::min(number, kMostCount + 1));
    };
    const std::optional<uint32_t> least = count();
    if (!least) return std::nullopt;
    Repeat repeat{*least, *least};
    if (at != end && *at == ',') {
      ++at;
      repeat.most = count().value_or(kEndless);
    }
    if (at == end || *at != '}') return std::nullopt;
    TakeBytes(static_cast<size_t>(at + 1 - rest_.data()));
    if (repeat.least > kMostCount || repeat.most == kMostCount + 1) Fail("a count is above 1000");
    return repeat;
  }

  std::optional<Repeat> TakeRepeat() {
    std::optional<Repeat> repeat;
    if (Take("*")) {
      repeat = {0, kEndless};
    } else if (Take("+")) {
      repeat = {1, kEndless};
    } else if (Take("?")) {
      repeat = {0, 1};
    } else {
      repeat = TakeCounts();
    }
    if (repeat) Take("?");
    return repeat;
  }

  void Append(const Repeat& repeat) {
    out_.text += repeat.most == kEndless ? fmt::format("{{{},}}?", repeat.least)
                                         : fmt::format("{{{},{}}}?", repeat.least, repeat.most);
    if (repeat.least != repeat.most) Here().is_join = true;
  }

  // `one` matches one character.
  void Character(std::string_view one) {
    std::optional<Repeat> repeat = TakeRepeat();
    if (repeat && repeat->most == kEndless && repeat->least > 0) {
      Here().tests = repeat->least;
      out_.text += fmt::format("{}{{{}}}", one, std::exchange(repeat->least, 0));
    }
    const size_t begin = out_.text.size();
    if (repeat) Here().tests = repeat->least + 1;
    out_.text += one;
    if (!repeat) return;
    Append(*repeat);
    if (repeat->most == kEndless) out_.items[begin].loop_end = out_.text.size();
  }

  void Assertion(std::string_view text) {
    const std::optional<Repeat> repeat = TakeRepeat();
    if (!repeat || repeat->least > 0) out_.text += text;
  }

  void Boundary(fmt::format_string<std::string> form) {
    Assertion(fmt::format(form, Bracketed("", kWordMembers)));
  }

  // --- groups

  void Open() {
    const Group group{out_.text.size(), ignores_case_};
    std::string flags;
    if (Take("?P<") || (!rest_.starts_with("?<=") && !rest_.starts_with("?<!") && Take("?<"))) {
      TakeThrough('>');
    } else if (Take("?")) {
      flags = TakeBytes(rest_.find_first_not_of("imsU-"));
      std::erase(flags, 'U');
      if (flags.find('i') != std::string::npos) ignores_case_ = flags.rfind('i') < flags.find('-');
      if (Take(")")) {
        out_.text += fmt::format("(?{})", flags);
        return;
      }
      if (!Take(":")) return Fail("(? takes only a name, or the flags i, m, s and U");
    }
    groups_.push_back(group);
    out_.text += fmt::format("(?{}:", flags);
    Here().is_join = true;
  }

  void Close() {
    if (groups_.empty()) return Fail("missing (");
    const Group group = groups_.back();
    groups_.pop_back();
    ignores_case_ = group.ignored_case;
    out_.text += ')';
    Here();
    if (const std::optional<Repeat> repeat = TakeRepeat()) RepeatGroup(group.begin, *repeat);
    Here().is_join = true;
  }

  // PCRE2 would copy the group for each count as well, but its copies would share their joins.
  void RepeatGroup(size_t begin, const Repeat& repeat) {
    constexpr size_t kMostCopiedBytes = 4096;
    if (repeat.least > repeat.most) return Fail("the counts in {} are out of order");
    if (repeat.most == 0) return out_.text.resize(begin);
    if (out_.text.size() > RewrittenPattern::kMostBytes) return;
    const bool is_endless = repeat.most == kEndless;
    const uint32_t copies = std::max(is_endless ? repeat.least : repeat.most, 1U);
    if (counted_ == CountedGroups::kCalled && copies > 1 &&
        copies * (out_.text.size() - begin) > kMostCopiedBytes)
      begin = Define(begin);
    const size_t end = out_.text.size();
    for (uint32_t copy = 1; copy <= copies; ++copy) {
      const size_t shift = out_.text.size() - begin;
      for (size_t at = begin; copy > 1 && at < end; out_.text += out_.text[at++]) {
        PatternItem item = out_.items[at];
        item.is_join = item.is_join || at == begin;
        if (item.loop_end != 0) item.loop_end += shift;
        Here() = item;
      }
      // An optional copy is greedy, so that a match need not try each share among the copies.
      if (is_endless && copy == copies) {
        Append({std::min(repeat.least, 1U), kEndless});
      } else if (copy > repeat.least) {
        out_.text += '?';
      }
      Here().is_join = true;
    }
  }

  // Turns a group into a subroutine, without joins, and adds a short group that calls it. Returns
  // where that one begins.
  size_t Define(size_t begin) {
    constexpr std::string_view kHead = "(?(DEFINE)(";
    out_.text.insert(begin, kHead);
    out_.items.insert(out_.items.begin() + static_cast<ptrdiff_t>(begin) + 1, kHead.size(), {});
    size_t defined = 0;
    for (size_t at = begin; at < out_.items.size(); ++at) {
      if (at > begin) out_.items[at] = {.tests = out_.items[at].tests};
      defined += std::string_view(out_.text).substr(at).starts_with(kHead) ? 1 : 0;
    }
    const size_t call = out_.text.append("))").size();
    out_.text += fmt::format("(?:(?-{}))", defined);
    return call;
  }

  // --- characters and classes

  std::string Literal() {
    if (rest_.empty()) return "";
    const std::string_view bytes = TakeBytes(std::max<size_t>(CharacterBytes(rest_), 1));
    return fmt::format("{}{}", absl::ascii_ispunct(bytes.front()) ? "\\" : "", bytes);
  }

  void Quotation() {
    while (!rest_.empty() && !Take("\\E")) {
      const std::string one = Literal();
      if (Take("\\E")) return Character(one);
      out_.text += one;
    }
  }

  // Behind a backslash. The result is right both inside and outside a class, except for \w and \W.
  std::string Escape() {
    constexpr std::pair<std::string_view, std::string_view> kMeanings[] = {
        {"w", kWordMembers}, {"W", kNonWordMembers}, {"d", "\\p{Nd}"}, {"D", "\\P{Nd}"},
        {"s", "\\p{Xsp}"},   {"S", "\\P{Xsp}"},      {"a", "\\a"},     {"f", "\\f"},
        {"n", "\\n"},        {"r", "\\r"},           {"t", "\\t"},     {"v", "\\x{b}"}};
    for (const auto& [letter, meaning] : kMeanings) {
      if (Take(letter)) return std::string(meaning);
    }
    if (Take("p")) return Property('p');
    if (Take("P")) return Property('P');
    if (Take("x")) return Code(Argument(2), 16);
    if (Take("u")) return Code(Argument(4), 16);
    const size_t octal = std::min({rest_.find_first_not_of("01234567"), rest_.size(), size_t{3}});
    if (octal > 1 || rest_.starts_with('0')) return Code(TakeBytes(octal), 8);
    if (rest_.empty() || absl::ascii_isalnum(rest_.front()))
      Fail(fmt::format("\\{} is not supported", rest_.substr(0, 1)));
    return Literal();
  }

  // In braces, or so many bytes.
  std::string_view Argument(size_t bytes) {
    if (!Take("{")) return TakeBytes(bytes);
    const std::string_view closed = TakeThrough('}');
    return closed.substr(0, closed.size() - 1);
  }

  std::string Code(std::string_view digits, int base) {
    uint32_t code = 0;
    const auto [end, error] = std::from_chars(digits.begin(), digits.end(), code, base);
    if (error != std::errc() || end != digits.end()) Fail("a character's code has wrong digits");
    return fmt::format("\\x{{{:x}}}", code);
  }

  std::string Property(char letter) {
    std::string_view name = Argument(1);
    // Only later versions of PCRE2 do this themselves.
    if (ignores_case_ && (name == "Lu" || name == "Ll" || name == "Lt")) name = "L&";
    return fmt::format("\\{}{{{}}}", letter, name);
  }

  // PCRE2 tries the properties and the members beyond ASCII one by one.
  std::string Bracketed(std::string_view negation, std::string_view members) {
    const auto begins_member = [](unsigned char byte) { return byte == '\\' || byte >= 0xc0; };
    const uint64_t count = std::ranges::count_if(members, begins_member);
    out_.test_work = std::max(out_.test_work, (ignores_case_ ? 6 : 2) * count);
    return fmt::format("[{}{}]", negation, members);
  }

  std::string Member() { return Take("\\") ? Escape() : Literal(); }

  // A bound of the code of a member that is one character.
  static uint64_t CodeBound(std::string_view member) {
    constexpr std::string_view kCode = "\\x{";
    constexpr uint64_t kOfLength[] = {0, 0x80, 0x800, 0x10000, kCodePoints};
    if (member.empty()) return 0;
    if (!member.starts_with(kCode)) return kOfLength[CharacterBytes(member)];
    uint64_t code = 0;
    std::from_chars(member.begin() + kCode.size(), member.end(), code, 16);
    return std::min(code, kCodePoints);
  }

  std::string Class() {
    const bool is_negated = Take("^");
    std::string members;
    do {
      if (rest_.empty()) {
        Fail("missing ]");
        break;
      }
      const size_t name_end = rest_.find_first_not_of("^abcdefghijklmnopqrstuvwxyz", 2);
      if (rest_.starts_with("[:") && name_end < rest_.size() &&
          rest_.substr(name_end).starts_with(":]")) {
        members += TakeBytes(name_end + 2);
        continue;
      }
      const std::string first = Member();
      members += first;
      const bool is_set = first.starts_with("\\p") || first.starts_with("\\P");
      if (is_set || rest_.starts_with("-]") || !Take("-")) continue;
      const std::string last = Member();
      members.append("-").append(last);
      if (ignores_case_) out_.folded_characters += CodeBound(last);
    } while (!Take("]"));
    return Bracketed(is_negated ? "^" : "", members);
  }

  std::string_view rest_;
  const CountedGroups counted_;
  std::string error_;
  RewrittenPattern out_;
  std::vector<Group> groups_;  // the open ones
  bool ignores_case_ = false;
};

}  // namespace

tl::expected<RewrittenPattern, std::string> RewritePattern(std::string_view pattern,
                                                           CountedGroups groups) {
  return PatternRewriter(pattern, groups).Run();
}

}  // namespace cartwheel
