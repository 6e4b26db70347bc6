#include "commands/json/path/pattern_sets.h"

#include <absl/strings/ascii.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include "base/text.h"
#include "base/utf8.h"

namespace cartwheel {
namespace {

// Unicode's word characters (UTS 18, annex C).
constexpr std::string_view kWordMembers = R"(\p{Alphabetic}\p{Nd}\pM\p{Pc}\x{200c}-\x{200d})";

constexpr std::pair<std::string_view, std::string_view> kAsciiClasses[] = {
    {"alnum", "0-9A-Za-z"},        {"alpha", "A-Za-z"},
    {"ascii", R"(\x00-\x7f)"},     {"blank", R"(\t\x20)"},
    {"cntrl", R"(\x00-\x1f\x7f)"}, {"digit", "0-9"},
    {"graph", R"(\x21-\x7e)"},     {"lower", "a-z"},
    {"print", R"(\x20-\x7e)"},     {"punct", R"(\x21-\x2f\x3a-\x40\x5b-\x60\x7b-\x7e)"},
    {"space", R"(\t-\r\x20)"},     {"upper", "A-Z"},
    {"word", "0-9A-Z_a-z"},        {"xdigit", "0-9A-Fa-f"}};

// PCRE2 knows only the first name of each.
constexpr std::string_view kCategoryNames =
    "c=other cc=control cf=format cn=unassigned co=privateuse l=letter lc=casedletter "
    "ll=lowercaseletter lm=modifierletter lo=otherletter lt=titlecaseletter lu=uppercaseletter "
    "m=mark mc=spacingmark me=enclosingmark mn=nonspacingmark n=number nd=decimalnumber "
    "nl=letternumber no=othernumber p=punctuation pc=connectorpunctuation pd=dashpunctuation "
    "pe=closepunctuation pf=finalpunctuation pi=initialpunctuation po=otherpunctuation "
    "ps=openpunctuation s=symbol sc=currencysymbol sk=modifiersymbol sm=mathsymbol so=othersymbol "
    "z=separator zl=lineseparator zp=paragraphseparator zs=spaceseparator any=any";
constexpr std::string_view kBinaryNames =
    "alphabetic emoji emojipresentation extendedpictographic ideographic lowercase uppercase "
    "whitespace";

// With (?i), Rust adds the other cases of a property's characters, and PCRE2 does not. These
// properties would gain many.
constexpr std::string_view kOfOneCase = "ll lt lu lowercase uppercase emoji extendedpictographic";
// These gain the cases of the iota subscript, and of the micro sign.
constexpr std::string_view kWithIota = "l lc m mn sc:greek sc:grek sc:inherited sc:zinh sc:qaai";
constexpr std::string_view kWithMicro = "sc:greek sc:grek sc:common sc:zyyy";

bool IsAmong(std::string_view name, std::string_view names) {
  return std::ranges::count(SplitAt(names, " "), name) != 0;
}

std::string LooseName(std::string_view name) {
  std::string loose = LowerCase(name);
  std::erase_if(loose, [](char byte) { return byte == ' ' || byte == '_' || byte == '-'; });
  return loose;
}

// PCRE2's name for the property, or nothing. PCRE2 refuses the scripts that it does not know.
std::optional<std::string> PropertyNamed(std::string_view written) {
  const size_t sign = written.find_first_of("=:");
  const bool has_kind = sign != std::string_view::npos;
  const std::string kind = has_kind ? LooseName(written.substr(0, sign)) : "";
  std::string name = LooseName(written.substr(sign + 1));
  if (name.empty() || !std::ranges::all_of(name, absl::ascii_isalpha)) return std::nullopt;
  if (!has_kind || kind == "gc" || kind == "generalcategory") {
    for (const std::string_view names : SplitAt(kCategoryNames, " ")) {
      const size_t equals = names.find('=');
      if (name == names.substr(0, equals) || name == names.substr(equals + 1))
        return std::string(names.substr(0, equals));
    }
  }
  if (!has_kind && IsAmong(name, kBinaryNames)) return name;
  const bool may_be_script = !has_kind || kind == "sc" || kind == "script";
  // Without "sc:", PCRE2 would also take the characters that the script shares with others.
  if (may_be_script && !IsAmong(name, "unknown zzzz")) return "sc:" + name;
  return std::nullopt;
}

}  // namespace

// --- sets

PatternSets::Set PatternSets::Single(uint32_t code) {
  const bool is_plain = code < 0x80 && absl::ascii_isalnum(static_cast<unsigned char>(code));
  return {
      .text = is_plain ? std::string(1, static_cast<char>(code)) : fmt::format("\\x{{{:x}}}", code),
      .code = code};
}

PatternSets::Set PatternSets::Negated(Set set) {
  return {std::move(set.text), set.is_group, !set.is_negated};
}

std::string PatternSets::Spelled(const Set& set) {
  if (set.is_group) return set.is_negated ? fmt::format("(?:(?!{})(?s:.))", set.text) : set.text;
  // PCRE2 tries the properties and the members beyond ASCII one by one.
  const uint64_t count = std::ranges::count(set.text, '\\');
  out_->test_work = std::max(out_->test_work, (ignores_case ? 6 : 2) * count);
  return fmt::format("[{}{}]", set.is_negated ? "^" : "", set.text);
}

PatternSets::Set PatternSets::Intersection(const Set& a, const Set& b) {
  constexpr size_t kMostGroupBytes = 32 << 10;
  if (!a.is_group && !b.is_group && a.is_negated && b.is_negated)
    return {a.text + b.text, false, true};
  if (a.text.size() + b.text.size() > kMostGroupBytes) in_->Refuse("so large a class");
  return {fmt::format("(?:(?{}{}){})", a.is_negated ? '!' : '=', Spelled({a.text, a.is_group}),
                      Spelled(b)),
          true};
}

PatternSets::Set PatternSets::Union(const Set& a, const Set& b) {
  if (a.text.empty()) return b;
  // [\w\W] often repeats over a whole text, which may be too long for a group.
  if (a.text == b.text && a.is_negated != b.is_negated) return {"\\p{Any}"};
  return b.text.empty() ? a : Negated(Intersection(Negated(a), Negated(b)));
}

std::string PatternSets::WordClass() { return Spelled({std::string(kWordMembers)}); }

// --- characters

std::string PatternSets::TakeCharacter() {
  const Set set = in_->Take("[") ? Class(0) : in_->Take("\\") ? Escape() : Literal();
  return set.code ? set.text : Spelled(set);
}

PatternSets::Set PatternSets::Literal() {
  if (in_->rest().empty()) return Single(0);
  const std::string_view bytes = in_->TakeBytes(std::max<size_t>(CharacterBytes(in_->rest()), 1));
  uint32_t code = static_cast<uint8_t>(bytes[0]);
  if (bytes.size() > 1) code &= 0x7fU >> bytes.size();
  for (const char byte : bytes.substr(1)) code = code << 6 | (byte & 0x3f);
  return Single(code);
}

// Behind a backslash.
PatternSets::Set PatternSets::Escape() {
  constexpr std::pair<std::string_view, std::string_view> kClasses[] = {{"w", kWordMembers},
                                                                        {"d", "\\p{Nd}"},
                                                                        {"D", "\\P{Nd}"},
                                                                        {"s", "\\p{WhiteSpace}"},
                                                                        {"S", "\\P{WhiteSpace}"}};
  constexpr std::pair<std::string_view, char> kControls[] = {{"a", '\a'}, {"f", '\f'}, {"n", '\n'},
                                                             {"r", '\r'}, {"t", '\t'}, {"v", '\v'}};
  for (const auto& [letter, members] : kClasses) {
    if (in_->Take(letter)) return {std::string(members)};
  }
  for (const auto& [letter, control] : kControls) {
    if (in_->Take(letter)) return Single(control);
  }
  if (in_->Take("W")) return Negated({std::string(kWordMembers)});
  if (in_->Take("p")) return Property(false);
  if (in_->Take("P")) return Property(true);
  if (in_->Take("x")) return Code(2);
  if (in_->Take("u")) return Code(4);
  if (in_->Take("U")) return Code(8);
  const char next = in_->rest().empty() ? '0' : in_->rest().front();
  if (!absl::ascii_isascii(next)) in_->Fail("only ASCII characters take a backslash");
  if (absl::ascii_isalnum(next) || next == '<' || next == '>')
    in_->Fail(fmt::format("\\{} has no meaning here", in_->rest().substr(0, 1)));
  return Literal();
}

// In braces, or so many digits.
PatternSets::Set PatternSets::Code(size_t digits) {
  const bool has_braces = in_->Take("{");
  const std::string_view text = has_braces ? in_->TakeUntil('}') : in_->TakeBytes(digits);
  uint32_t code = 0;
  const auto [end, error] = std::from_chars(text.begin(), text.end(), code, 16);
  if (error != std::errc() || end != text.end() || (!has_braces && text.size() != digits) ||
      code > 0x10ffff || (code >= 0xd800 && code < 0xe000))
    in_->Fail("a character's code has wrong digits");
  return Single(code);
}

PatternSets::Set PatternSets::Property(bool is_negated) {
  const std::string_view written = in_->Take("{") ? in_->TakeUntil('}') : in_->TakeBytes(1);
  if (LooseName(written) == "ascii") return {R"(\x00-\x7f)", false, is_negated};
  const std::string name = PropertyNamed(written).value_or("");
  if (name.empty()) in_->Refuse("this name of a property");
  std::string cases;
  if (ignores_case) {
    if (IsAmong(name, kOfOneCase)) in_->Refuse("a property of one case together with (?i)");
    if (IsAmong(name, kWithIota)) cases += "\\x{345}";
    if (IsAmong(name, kWithMicro)) cases += "\\x{b5}";
  }
  if (cases.empty()) return {fmt::format("\\{}{{{}}}", is_negated ? 'P' : 'p', name)};
  return {fmt::format("\\p{{{}}}{}", name, cases), false, is_negated};
}

// --- classes

// Such as [:alpha:]. With another name, those bytes are a class of their characters.
std::optional<PatternSets::Set> PatternSets::AsciiClass() {
  if (!in_->rest().starts_with("[:")) return std::nullopt;
  const bool is_negated = in_->rest().starts_with("[:^");
  for (const auto& [name, members] : kAsciiClasses) {
    if (in_->Take(fmt::format("[:{}{}:]", is_negated ? "^" : "", name)))
      return Set{std::string(members), false, is_negated};
  }
  return std::nullopt;
}

PatternSets::Set PatternSets::Range() {
  Set first = in_->Take("\\") ? Escape() : Literal();
  if (in_->rest().starts_with("-]") || in_->rest().starts_with("--") || !in_->Take("-"))
    return first;
  const Set last = in_->Take("\\") ? Escape() : Literal();
  if (!first.code || !last.code) {
    in_->Fail("a range needs a character at each end: write \\- for a minus");
  } else if (*first.code > *last.code) {
    in_->Fail("a range is out of order");
  } else if (ignores_case) {
    out_->folded_characters += *last.code - *first.code;
  }
  return {first.text + "-" + last.text};
}

// Up to the end of the class, or to an operator.
PatternSets::Set PatternSets::Members(bool is_first, int depth) {
  Set listed;
  Set others;
  while (is_first && in_->Take("-")) listed.text += Single('-').text;
  if (is_first && listed.text.empty() && in_->Take("]")) listed.text = Single(']').text;
  const auto is_next = [this](std::string_view token) { return in_->rest().starts_with(token); };
  while (!in_->rest().empty() && std::ranges::none_of(std::array{"]", "&&", "--", "~~"}, is_next)) {
    std::optional<Set> member = AsciiClass();
    if (!member) member = in_->Take("[") ? Class(depth + 1) : Range();
    if (member->is_group || member->is_negated) {
      others = Union(others, *member);
    } else {
      listed.text += member->text;
    }
  }
  if (in_->rest().empty()) in_->Fail("missing ]");
  if (listed.text.empty() && others.text.empty()) in_->Refuse("an empty side of && or --");
  return Union(others, listed);
}

// Behind its bracket.
PatternSets::Set PatternSets::Class(int depth) {
  constexpr int kMostSetDepth = 16;
  if (depth > kMostSetDepth) in_->Refuse("a class within 16 others");
  const bool is_negated = in_->Take("^");
  Set set = Members(true, depth);
  while (!in_->rest().empty() && !in_->Take("]")) {
    const std::string_view sign = in_->TakeBytes(2);
    if (sign == "~~") in_->Refuse("~~ in a class");
    const Set other = Members(false, depth);
    set = Intersection(set, sign == "&&" ? other : Negated(other));
  }
  return is_negated ? Negated(std::move(set)) : set;
}

}  // namespace cartwheel
