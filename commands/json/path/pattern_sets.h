// PatternSets reads the parts of a regular expression that match one character: literals, escapes
// and classes. It spells them for PCRE2, with the meaning that they have in Rust's regex.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "commands/json/path/pattern_reader.h"

namespace cartwheel {

class PatternSets {
 public:
  // It adds its costs to `out`, and leaves the text there alone.
  PatternSets(PatternReader* in, RewrittenPattern* out) : in_(in), out_(out) {}

  // The result is a literal, a class, or a group that begins with "(?:".
  std::string TakeCharacter();
  std::string WordClass();

  bool ignores_case = false;

 private:
  // PCRE2's classes do not nest. So a set that is no list of members becomes a group.
  struct Set {
    std::string text;  // the members, or the group
    bool is_group = false;
    bool is_negated = false;
    std::optional<uint32_t> code = {};  // of a single character
  };

  static Set Single(uint32_t code);
  static Set Negated(Set set);
  std::string Spelled(const Set& set);
  Set Intersection(const Set& a, const Set& b);
  Set Union(const Set& a, const Set& b);

  Set Literal();
  Set Escape();
  Set Code(size_t digits);
  Set Property(bool is_negated);
  std::optional<Set> AsciiClass();
  Set Range();
  Set Members(bool is_first, int depth);
  Set Class(int depth);

  PatternReader* const in_;
  RewrittenPattern* const out_;
};

}  // namespace cartwheel
