// LuaPattern matches a pattern of Lua 5.1 ("Patterns" in its manual) against a text. Backtracking
// can take hours, and Lua's own matcher calls no hook meanwhile. This one counts its steps, so that
// a script can pause or stop in the middle of a match. Errors are raised as Lua's, with its texts.
#pragma once

#include <absl/container/inlined_vector.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <lua.hpp>
#include <string_view>

namespace cartwheel {

class LuaPattern {
 public:
  static constexpr size_t kNoMatch = SIZE_MAX;

  // Both are Lua strings on the stack. As in Lua 5.1, the pattern ends at its first zero byte.
  LuaPattern(lua_State* lua, std::string_view text, const char* pattern)
      : lua_(lua), text_(text), pattern_(pattern) {}

  // Returns the end of the match that begins at this offset.
  size_t MatchAt(size_t begin);
  // These are about the last match. Without captures, capture 0 is the whole match.
  std::string_view matched() const { return text_.substr(begin_, at_ - begin_); }
  int captures() const { return count_; }
  void PushCapture(int index) const;
  // Pushes all captures, or else the whole match. Returns their number.
  int PushAll() const;

  // Other work that belongs to the search.
  void Count(size_t steps) {
    if ((steps_ += steps) >= kStepsAtOnce) Charge();
  }
  // Call it at the end, if no error was raised.
  void Finish() {
    if (steps_ >= kFreeSteps) Charge();
  }

 private:
  static constexpr size_t kStepsAtOnce = 4096;
  static constexpr size_t kFreeSteps = 64;
  static constexpr size_t kPosition = SIZE_MAX;  // the size of the capture `()`

  // What one byte must be, such as `a`, `%d` or `[^,]`.
  struct Item {
    const char* first;
    const char* end;
  };
  // A repetition that can still give up a byte, or take one more.
  struct Choice {
    Item item;
    size_t at;
    size_t least;  // of a greedy one: `at` may fall to this
    int count;     // of the captures so far
    uint32_t open;
  };
  struct Capture {
    size_t begin;
    size_t size;
  };

  void Charge();
  bool Advance();
  bool TakeItem();
  bool TakeBalanced();
  bool TakeFrontier();
  bool TakeCaptured();
  void OpenCapture();
  void CloseCapture();
  bool Backtrack();
  Item ItemAt(const char* first) const;
  bool Fits(const Item& item, size_t at);

  lua_State* const lua_;
  const std::string_view text_;
  const char* const pattern_;
  size_t steps_ = 0;  // since the last charge
  // Of the present match:
  size_t begin_ = 0;
  size_t at_ = 0;
  const char* next_ = nullptr;  // in the pattern
  int count_ = 0;
  uint32_t open_ = 0;  // a bit for each unfinished capture
  std::array<Capture, LUA_MAXCAPTURES> captures_;
  absl::InlinedVector<Choice, 8> choices_;
};

}  // namespace cartwheel
