#include "commands/json/path/pattern_syntax.h"

#include <absl/strings/ascii.h>
#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <optional>
#include <set>
#include <utility>

#include "commands/json/path/pattern_sets.h"

namespace cartwheel {
namespace {

// In each form, {0} is the class of word characters. A form stands before those that it begins
// with.
constexpr std::pair<std::string_view, std::string_view> kAssertions[] = {
    {"^", "^"},
    {"$", "$"},
    {"\\A", "\\A"},
    {"\\z", "\\z"},
    {"\\<", "(?<!{0})(?={0})"},
    {"\\b{start}", "(?<!{0})(?={0})"},
    {"\\>", "(?<={0})(?!{0})"},
    {"\\b{end}", "(?<={0})(?!{0})"},
    {"\\b{start-half}", "(?<!{0})"},
    {"\\b{end-half}", "(?!{0})"},
    {"\\b", "(?:(?<={0})(?!{0})|(?<!{0})(?={0}))"},
    {"\\B", "(?:(?<={0})(?={0})|(?<!{0})(?!{0}))"}};

class PatternRewriter : private PatternReader {
 public:
  PatternRewriter(std::string_view pattern, CountedGroups groups)
      : PatternReader(pattern), counted_(groups) {}

  std::expected<RewrittenPattern, PatternFault> Run() {
    while (!rest().empty()) Item();
    if (!groups_.empty()) Fail("missing )");
    if (fault()) return std::unexpected(*fault());
    Here();
    return std::move(out_);
  }

 private:
  static constexpr uint32_t kEndless = UINT32_MAX;
  static constexpr uint32_t kMostCount = 1000;

  struct Repeat {
    uint32_t least = 0;
    uint32_t most = kEndless;
  };
  struct Group {
    size_t begin;  // in the result
    bool ignored_case;
  };

  // The item that the next output begins.
  PatternItem& Here() {
    out_.items.resize(out_.text.size() + 1);
    return out_.items.back();
  }

  void Item() {
    if (Take("(")) return Open();
    if (Take(")")) return Close();
    if (Take(".")) return Character(".");
    if (Take("|")) {
      out_.text += '|';
      if (!groups_.empty()) Here().is_join = true;
      return;
    }
    for (const auto& [written, form] : kAssertions) {
      if (Take(written)) return Assertion(form);
    }
    if (TakeRepeat()) return Fail("a repeat follows nothing that can repeat");
    const std::string one = sets_.TakeCharacter();
    if (!one.starts_with('(')) return Character(one);
    constexpr size_t kOpening = 3;
    BeginGroup("");
    out_.text.append(one, kOpening, one.size() - kOpening - 1);
    Close();
  }

  // --- repeats

  // Behind the brace.
  Repeat TakeCounts() {
    const std::string_view counts = TakeUntil('}');
    const auto count = [this](std::string_view digits) {
      const auto is_blank = [](char byte) { return byte <= ' ' || !absl::ascii_isascii(byte); };
      if (std::ranges::any_of(digits, is_blank)) Refuse("a blank in a count");
      if (digits.empty() || !std::ranges::all_of(digits, absl::ascii_isdigit))
        Fail("a brace begins no count such as {0,5}: write \\{ for a brace");
      uint32_t number = kMostCount + 1;
      std::from_chars(digits.begin(), digits.end(), number);
      if (number > kMostCount) Refuse("a count above 1000");
      return std::min(number, kMostCount);
    };
    const size_t comma = counts.find(',');
    Repeat repeat{count(counts.substr(0, comma))};
    if (!counts.ends_with(',')) repeat.most = count(counts.substr(comma + 1));
    if (repeat.least > repeat.most) Fail("the counts in {} are out of order");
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
    } else if (Take("{")) {
      repeat = TakeCounts();
    } else {
      return std::nullopt;
    }
    Take("?");
    if (rest().find_first_of("*+?{") == 0) Refuse("a repeat straight after another");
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

  void Assertion(std::string_view form) {
    const std::optional<Repeat> repeat = TakeRepeat();
    if (repeat && repeat->least == 0) return;
    const bool needs_words = form.starts_with('(');
    out_.text += needs_words ? fmt::format(fmt::runtime(form), sets_.WordClass()) : form;
  }

  // --- groups

  void TakeName() {
    const std::string_view name = TakeUntil('>');
    if (!std::ranges::all_of(name, absl::ascii_isascii)) Refuse("a group's name beyond ASCII");
    const auto is_allowed = [](char byte) {
      return absl::ascii_isalnum(byte) ||
             std::string_view("_.[]").find(byte) != std::string_view::npos;
    };
    if (name.empty() || !(absl::ascii_isalpha(name[0]) || name[0] == '_') ||
        !std::ranges::all_of(name, is_allowed))
      Fail("a group's name must begin with a letter, and go on with letters and digits");
    if (!names_.insert(name).second) Fail("two groups have the same name");
  }

  // Returns those that PCRE2 needs.
  std::string TakeFlags() {
    std::string flags(TakeBytes(rest().find_first_not_of("imsUuxR-")));
    const auto is_repeated = [&flags](char flag) { return std::ranges::count(flags, flag) > 1; };
    if (std::ranges::any_of(flags, is_repeated) || flags.ends_with('-') ||
        !(rest().starts_with(':') || (rest().starts_with(')') && !flags.empty())))
      Fail("(? takes only a name, or the flags i, m, s and U");
    if (flags.find_first_of("uxR") != std::string::npos) Refuse("the flag u, x or R");
    std::erase(flags, 'U');
    return flags;
  }

  void Open() {
    std::string flags;
    if (Take("?P<") || (!rest().starts_with("?<=") && !rest().starts_with("?<!") && Take("?<"))) {
      TakeName();
    } else if (Take("?")) {
      flags = TakeFlags();
      if (TakeBytes(1) == ")") {
        out_.text += fmt::format("(?{})", flags);
        return FollowFlags(flags);
      }
    }
    BeginGroup(flags);
  }

  void FollowFlags(std::string_view flags) {
    if (flags.find('i') != std::string::npos)
      sets_.ignores_case = flags.find('i') < flags.find('-');
  }

  void BeginGroup(std::string_view flags) {
    groups_.push_back({out_.text.size(), sets_.ignores_case});
    FollowFlags(flags);
    out_.text += fmt::format("(?{}:", flags);
    Here().is_join = true;
  }

  void Close() {
    if (groups_.empty()) return Fail("missing (");
    const Group group = groups_.back();
    groups_.pop_back();
    sets_.ignores_case = group.ignored_case;
    out_.text += ')';
    Here();
    if (const std::optional<Repeat> repeat = TakeRepeat()) RepeatGroup(group.begin, *repeat);
    Here().is_join = true;
  }

  // PCRE2 would copy the group for each count as well, but its copies would share their joins.
  void RepeatGroup(size_t begin, const Repeat& repeat) {
    constexpr size_t kMostCopiedBytes = 4096;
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

  const CountedGroups counted_;
  RewrittenPattern out_;
  PatternSets sets_{this, &out_};
  std::vector<Group> groups_;  // the open ones
  std::set<std::string_view> names_;
};

}  // namespace

std::expected<RewrittenPattern, PatternFault> RewritePattern(std::string_view pattern,
                                                             CountedGroups groups) {
  return PatternRewriter(pattern, groups).Run();
}

}  // namespace cartwheel
