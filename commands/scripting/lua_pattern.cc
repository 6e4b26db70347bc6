#include "commands/scripting/lua_pattern.h"

#include <bit>
#include <cctype>
#include <utility>

#include "commands/scripting/script_engine.h"

namespace cartwheel {
namespace {

int CodeOf(char c) { return static_cast<unsigned char>(c); }

// `name` follows a percent sign.
bool IsInClass(int byte, int name) {
  bool is_in = false;
  switch (std::tolower(name)) {
    case 'a': is_in = std::isalpha(byte) != 0; break;
    case 'c': is_in = std::iscntrl(byte) != 0; break;
    case 'd': is_in = std::isdigit(byte) != 0; break;
    case 'l': is_in = std::islower(byte) != 0; break;
    case 'p': is_in = std::ispunct(byte) != 0; break;
    case 's': is_in = std::isspace(byte) != 0; break;
    case 'u': is_in = std::isupper(byte) != 0; break;
    case 'w': is_in = std::isalnum(byte) != 0; break;
    case 'x': is_in = std::isxdigit(byte) != 0; break;
    case 'z': is_in = byte == 0; break;
    default: return byte == name;
  }
  return is_in == (std::islower(name) != 0);
}

// `first` and `last` are the brackets.
bool IsInBrackets(int byte, const char* first, const char* last) {
  const bool is_negated = first[1] == '^';
  bool is_in = false;
  for (const char* at = first + (is_negated ? 2 : 1); at < last && !is_in;) {
    if (at[0] == '%') {
      is_in = IsInClass(byte, CodeOf(at[1]));
      at += 2;
    } else if (at[1] == '-' && at + 2 < last) {
      is_in = CodeOf(at[0]) <= byte && byte <= CodeOf(at[2]);
      at += 3;
    } else {
      is_in = CodeOf(*at++) == byte;
    }
  }
  return is_in != is_negated;
}

}  // namespace

[[gnu::noinline]] void LuaPattern::Charge() {
  constexpr uint64_t kWorkOfStep = 4;
  ScriptEngine::Charge(lua_, std::exchange(steps_, 0) * kWorkOfStep);
}

size_t LuaPattern::MatchAt(size_t begin) {
  begin_ = at_ = begin;
  next_ = pattern_;
  count_ = 0;
  open_ = 0;
  choices_.clear();
  while (*next_ != '\0') {
    Count(1);
    if (!Advance() && !Backtrack()) return kNoMatch;
  }
  return at_;
}

// Takes the next part of the pattern. Returns false if the text does not fit.
bool LuaPattern::Advance() {
  const char first = next_[0];
  const char second = next_[1];
  if (first == '(' || first == ')') {
    first == '(' ? OpenCapture() : CloseCapture();
    return true;
  }
  if (first == '$' && second == '\0') {
    ++next_;
    return at_ == text_.size();
  }
  if (first != '%') return TakeItem();
  if (second == 'b') return TakeBalanced();
  if (second == 'f') return TakeFrontier();
  return second >= '0' && second <= '9' ? TakeCaptured() : TakeItem();
}

LuaPattern::Item LuaPattern::ItemAt(const char* first) const {
  const char* at = first + 1;
  if (*first == '%') {
    if (*at == '\0') luaL_error(lua_, "malformed pattern (ends with '%%')");
    ++at;
  } else if (*first == '[') {
    if (*at == '^') ++at;
    // The first byte of a set never closes it.
    for (const char* const inside = at; at == inside || *at != ']';) {
      if (*at == '\0') luaL_error(lua_, "malformed pattern (missing ']')");
      at += at[0] == '%' && at[1] != '\0' ? 2 : 1;
    }
    ++at;
  }
  return {first, at};
}

bool LuaPattern::Fits(const Item& item, size_t at) {
  Count(static_cast<size_t>(item.end - item.first));
  if (at == text_.size()) return false;
  const int byte = CodeOf(text_[at]);
  switch (*item.first) {
    case '.': return true;
    case '%': return IsInClass(byte, CodeOf(item.first[1]));
    case '[': return IsInBrackets(byte, item.first, item.end - 1);
    default: return CodeOf(*item.first) == byte;
  }
}

bool LuaPattern::TakeItem() {
  const Item item = ItemAt(next_);
  const char repeats = *item.end;
  if (repeats != '?' && repeats != '*' && repeats != '+' && repeats != '-') {
    next_ = item.end;
    return Fits(item, at_++);
  }
  next_ = item.end + 1;
  const size_t least = at_ + (repeats == '+' ? 1 : 0);
  if (repeats == '?') {
    at_ += Fits(item, at_) ? 1 : 0;
  } else if (repeats != '-') {
    while (Fits(item, at_)) ++at_;
  }
  if (repeats == '-' || at_ > least) choices_.push_back({item, at_, least, count_, open_});
  return at_ >= least;
}

// Goes on behind the latest repetition that has another length left.
bool LuaPattern::Backtrack() {
  for (; !choices_.empty(); choices_.pop_back()) {
    Choice& choice = choices_.back();
    const bool is_lazy = *choice.item.end == '-';
    if (is_lazy ? !Fits(choice.item, choice.at) : choice.at == choice.least) continue;
    at_ = is_lazy ? ++choice.at : --choice.at;
    next_ = choice.item.end + 1;
    count_ = choice.count;
    open_ = choice.open;
    return true;
  }
  return false;
}

bool LuaPattern::TakeBalanced() {
  if (next_[2] == '\0' || next_[3] == '\0') luaL_error(lua_, "unbalanced pattern");
  const char opens = next_[2];
  const char closes = next_[3];
  next_ += 4;
  if (at_ == text_.size() || text_[at_++] != opens) return false;
  size_t depth = 1;
  while (depth > 0 && at_ < text_.size()) {
    Count(1);
    const char c = text_[at_++];
    if (c == closes) {
      --depth;
    } else if (c == opens) {
      ++depth;
    }
  }
  return depth == 0;
}

// Before and behind the text stand zero bytes.
bool LuaPattern::TakeFrontier() {
  if (next_[2] != '[') luaL_error(lua_, "missing '[' after '%%f' in pattern");
  const Item set = ItemAt(next_ + 2);
  Count(static_cast<size_t>(set.end - set.first));
  next_ = set.end;
  const auto has = [&](size_t at) {
    return IsInBrackets(at < text_.size() ? CodeOf(text_[at]) : 0, set.first, set.end - 1);
  };
  return !has(at_ - 1) && has(at_);
}

bool LuaPattern::TakeCaptured() {
  const int index = next_[1] - '1';
  if (index < 0 || index >= count_ || (open_ >> index & 1U) != 0) {
    luaL_error(lua_, "invalid capture index");
    return false;
  }
  next_ += 2;
  const Capture& capture = captures_[index];
  if (capture.size > text_.size() - at_) return false;
  Count(capture.size / 16);
  at_ += capture.size;
  return text_.substr(at_ - capture.size, capture.size) ==
         text_.substr(capture.begin, capture.size);
}

void LuaPattern::OpenCapture() {
  if (count_ == LUA_MAXCAPTURES) {
    luaL_error(lua_, "too many captures");
    return;
  }
  const bool is_position = next_[1] == ')';
  next_ += is_position ? 2 : 1;
  if (!is_position) open_ |= 1U << count_;
  captures_[count_++] = {at_, kPosition};
}

void LuaPattern::CloseCapture() {
  if (open_ == 0) {
    luaL_error(lua_, "invalid pattern capture");
    return;
  }
  ++next_;
  const auto index = static_cast<size_t>(std::bit_width(open_) - 1);
  open_ &= ~(1U << index);
  captures_[index].size = at_ - captures_[index].begin;
}

void LuaPattern::PushCapture(int index) const {
  if (index >= count_) {
    if (index != 0) luaL_error(lua_, "invalid capture index");
    return lua_pushlstring(lua_, matched().data(), matched().size());
  }
  if ((open_ >> index & 1U) != 0) luaL_error(lua_, "unfinished capture");
  const Capture& capture = captures_[index];
  if (capture.size != kPosition)
    return lua_pushlstring(lua_, text_.data() + capture.begin, capture.size);
  lua_pushinteger(lua_, static_cast<lua_Integer>(capture.begin) + 1);
}

int LuaPattern::PushAll() const {
  const int count = count_ > 0 ? count_ : 1;
  luaL_checkstack(lua_, count, "too many captures");
  for (int index = 0; index < count; ++index) PushCapture(index);
  return count;
}

}  // namespace cartwheel
