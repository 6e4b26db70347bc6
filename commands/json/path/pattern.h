// JsonPattern: a compiled regular expression of `=~`. It only tells whether a string has a match.
//
// PCRE2 calls back before each step. The callback charges the budget, so a long match pauses, and
// fails after the same steps on every node. It also ends each attempt that comes to a join of the
// pattern at a place where an earlier attempt was. So (a+)+$ takes at most quadratic time.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "commands/json/document/budget.h"
#include "commands/json/path/pattern_syntax.h"

struct pcre2_real_code_8;

namespace cartwheel {

class JsonPattern {
 public:
  JsonPattern(std::string_view source, JsonBudget* budget);

  const std::string& source() const { return source_; }
  // A phrase. It is empty if the pattern is right. One that may be right in Redis, but is past a
  // bound or not supported, fails the budget.
  const std::string& error() const { return error_; }
  // Only for a right pattern.
  bool IsFoundIn(std::string_view text) const;

 private:
  struct FreeCode {
    void operator()(pcre2_real_code_8* code) const;
  };
  class Search;

  [[noreturn]] void Refuse(std::string_view reason) const;
  // These return false if the pattern becomes too large.
  bool Rewrite(CountedGroups groups);
  bool Compile();

  std::string source_;
  JsonBudget* budget_;
  std::string error_;
  RewrittenPattern rewritten_;
  std::vector<uint32_t> join_numbers_;  // for each offset of the rewritten text
  uint32_t joins_ = 0;
  std::unique_ptr<pcre2_real_code_8, FreeCode> code_;
};

}  // namespace cartwheel
