#include "commands/json/path/pattern.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

#include <algorithm>
#include <array>
#include <utility>

#include "base/check.h"
#include "base/memory_budgets.h"

namespace cartwheel {

// One string's match. No exception may pass through PCRE2, so the callback only notes failures.
class JsonPattern::Search {
 public:
  Search(const JsonPattern& pattern, std::string_view text)
      : pattern_(pattern), text_(text), work_left_(kBaseWork + kWorkPerByte * text.size()) {
    const uint64_t bits = uint64_t{pattern.joins_} * (text.size() + 1);
    if (bits <= 8 * kMostJsonPatternBytes) visited_.resize(bits);
  }

  bool Run() {
    JsonBudget* const budget = pattern_.budget_;
    budget->Spend(kReadElementWork + text_.size() + visited_.size() / 8);
    const int result = Match();
    if (is_interrupted_) Interrupt();
    budget->Spend(unpaid_);
    if (result == PCRE2_ERROR_CALLOUT)
      budget->Fail("ERR a regular expression needs too many steps: use fewer or smaller counts");
    if (result == PCRE2_ERROR_HEAPLIMIT || result == PCRE2_ERROR_NOMEMORY)
      budget->Fail("ERR a string is too long for this regular expression: repeat no group");
    return result >= 0;
  }

 private:
  static constexpr uint64_t kStepWork = 25;
  static constexpr uint64_t kBaseWork = 100'000'000;
  static constexpr uint64_t kWorkPerByte = 400;
  static constexpr uint64_t kPaymentWork = 50'000;
  static constexpr int kGoOn = 0;
  static constexpr int kBacktrack = 1;

  int Match() {
    pcre2_match_context* const context = pcre2_match_context_create(nullptr);
    pcre2_match_data* const data = pcre2_match_data_create(1, nullptr);
    CHECK(context != nullptr && data != nullptr);
    const auto step = [](pcre2_callout_block* block, void* search) {
      return static_cast<Search*>(search)->Step(block->pattern_position, block->current_position);
    };
    pcre2_set_callout(context, step, this);
    pcre2_set_heap_limit(context, kMostJsonPatternBytes >> 10);
    pcre2_set_match_limit(context, UINT32_MAX);
    pcre2_set_depth_limit(context, UINT32_MAX);
    const auto* const bytes = reinterpret_cast<PCRE2_SPTR>(text_.empty() ? "" : text_.data());
    const int result = pcre2_match(pattern_.code_.get(), bytes, text_.size(), 0, 0, data, context);
    pcre2_match_data_free(data);
    pcre2_match_context_free(context);
    return result;
  }

  int Step(size_t offset, size_t place) {
    const PatternItem& item = pattern_.rewritten_.items[offset];
    unpaid_ += kStepWork + item.tests * (1 + pattern_.rewritten_.test_work);
    if (unpaid_ >= kPaymentWork && !Pay()) return PCRE2_ERROR_CALLOUT;
    if (visited_.empty()) return kGoOn;
    if (item.is_join) {
      if (Visited(offset, place)) return kBacktrack;
      Visited(offset, place) = true;
    }
    // An attempt that has left this loop here also tries all later places.
    return item.loop_end != 0 && Visited(item.loop_end, place) ? kBacktrack : kGoOn;
  }

  std::vector<bool>::reference Visited(size_t offset, size_t place) {
    return visited_[place * pattern_.joins_ + pattern_.join_numbers_[offset]];
  }

  bool Pay() {
    const uint64_t work = std::exchange(unpaid_, 0);
    if (work > work_left_) return false;
    work_left_ -= work;
    is_interrupted_ = !RunInterruptible([&] { pattern_.budget_->Spend(work); });
    return !is_interrupted_;
  }

  const JsonPattern& pattern_;
  const std::string_view text_;
  std::vector<bool> visited_;  // empty if it would be too large
  uint64_t work_left_;
  uint64_t unpaid_ = 0;
  bool is_interrupted_ = false;
};

void JsonPattern::FreeCode::operator()(pcre2_code* code) const { pcre2_code_free(code); }

JsonPattern::JsonPattern(std::string_view source, JsonBudget* budget)
    : source_(source), budget_(budget) {
  constexpr size_t kMostBytes = 4096;
  if (source.size() > kMostBytes)
    budget->Fail("ERR a regular expression may have at most 4096 bytes");
  if (!Rewrite(CountedGroups::kCopied) && !Rewrite(CountedGroups::kCalled))
    budget->Fail("ERR a regular expression is too large: use fewer or smaller counts");
}

void JsonPattern::Refuse(std::string_view reason) const {
  budget_->Fail(std::string("ERR in a regular expression: ").append(reason));
}

bool JsonPattern::Rewrite(CountedGroups groups) {
  // PCRE2 cannot pause while it looks up the other case of each character in a range.
  constexpr uint64_t kMostFoldedCharacters = 2'500'000;
  constexpr uint64_t kFoldWork = 5;
  constexpr uint64_t kByteWork = 100;
  budget_->Spend(kCommandWork * source_.size());
  auto rewritten = RewritePattern(source_, groups);
  if (!rewritten) {
    if (!rewritten.error().is_wrong) Refuse(rewritten.error().reason);
    error_ = std::move(rewritten.error().reason);
    return true;
  }
  rewritten_ = *std::move(rewritten);
  if (rewritten_.folded_characters > kMostFoldedCharacters)
    budget_->Fail("ERR the ranges of a regular expression are too wide for (?i)");
  if (rewritten_.text.size() > RewrittenPattern::kMostBytes) return false;
  budget_->Spend(kByteWork * rewritten_.text.size() + kFoldWork * rewritten_.folded_characters);
  return Compile();
}

bool JsonPattern::Compile() {
  // A possessive repeat would pass any number of characters in one step.
  constexpr uint32_t kOptions = PCRE2_UTF | PCRE2_AUTO_CALLOUT | PCRE2_NO_AUTO_POSSESS |
                                PCRE2_DOLLAR_ENDONLY | PCRE2_ALT_CIRCUMFLEX;
  pcre2_compile_context* const context = pcre2_compile_context_create(nullptr);
  CHECK(context != nullptr);
  pcre2_set_newline(context, PCRE2_NEWLINE_LF);
  int fault = 0;
  size_t offset = 0;
  code_.reset(pcre2_compile(reinterpret_cast<PCRE2_SPTR>(rewritten_.text.c_str()),
                            rewritten_.text.size(), kOptions, &fault, &offset, context));
  pcre2_compile_context_free(context);
  if (code_ == nullptr) {
    constexpr int kOfSize[] = {PCRE2_ERROR_PATTERN_TOO_LARGE, PCRE2_ERROR_PATTERN_TOO_COMPLICATED,
                               PCRE2_ERROR_PARENTHESES_NEST_TOO_DEEP,
                               PCRE2_ERROR_LOOKBEHIND_TOO_COMPLICATED};
    if (std::ranges::count(kOfSize, fault) != 0) return false;
    std::array<PCRE2_UCHAR, 256> message{};
    pcre2_get_error_message(fault, message.data(), message.size());
    Refuse(reinterpret_cast<const char*>(message.data()));
  }
  for (const PatternItem& item : rewritten_.items)
    join_numbers_.push_back(item.is_join ? joins_++ : 0);
  // Counts multiply the code of a group.
  size_t code_bytes = 0;
  pcre2_pattern_info(code_.get(), PCRE2_INFO_SIZE, &code_bytes);
  budget_->Spend(kCompareWork * code_bytes);
  return true;
}

bool JsonPattern::IsFoundIn(std::string_view text) const { return Search(*this, text).Run(); }

}  // namespace cartwheel
