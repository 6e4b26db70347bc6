// struct: values packed as a C compiler lays them out. A format is a list of letters:
//
//   < >      little or big endian, from here on          !n       align to at most n bytes
//   b B      one byte, signed or not                      h H      two bytes
//   i I      four bytes; "in": n bytes                    l L T    eight bytes
//   f d      float, double                                x        one byte of padding
//   s        a string and a zero                          cn       a string of n bytes; c0: as long
//                                                                  as the number before it says
#include <bit>
#include <cstdint>
#include <cstring>
#include <string_view>

#include "commands/scripting/libraries.h"

namespace cartwheel {
namespace {

constexpr size_t kMostPackedBytes = 32;  // of which 8 have a value
constexpr size_t kMostCount = size_t{1} << 30;

struct Field {
  char letter = 0;
  size_t size = 0;
  size_t padding = 0;  // before it
};

// Reads a format, field by field. An invalid format raises a Lua error.
class FormatReader {
 public:
  FormatReader(lua_State* lua, int index) : lua_(lua), rest_(luaL_checkstring(lua, index)) {}

  bool big_end_first() const { return big_end_first_; }
  // Reads the next field. `position` bytes stand before it. Returns false at the end.
  bool Next(size_t position, Field* field) {
    while (*rest_ != '\0') {
      const char letter = *rest_++;
      switch (letter) {
        case ' ': continue;
        case '<':
        case '>': big_end_first_ = letter == '>'; continue;
        case '!': SetAlignment(); continue;
        default: break;
      }
      *field = {letter, SizeOf(letter), 0};
      const size_t step = field->size < alignment_ ? field->size : alignment_;
      if (letter != 'c' && letter != 'x' && step > 1) {
        // Redis masks the position, also where the step is no power of two.
        field->padding = (step - (position & (step - 1))) & (step - 1);
      }
      return true;
    }
    return false;
  }

 private:
  size_t Count(size_t otherwise) {
    if (*rest_ < '0' || *rest_ > '9') return otherwise;
    size_t count = 0;
    for (; *rest_ >= '0' && *rest_ <= '9'; ++rest_) {
      count = count * 10 + static_cast<size_t>(*rest_ - '0');
      if (count > kMostCount) luaL_error(lua_, "integral size overflow");
    }
    return count;
  }
  void SetAlignment() {
    alignment_ = Count(8);
    if (!std::has_single_bit(alignment_)) {
      luaL_error(lua_, "alignment %d is not a power of 2", static_cast<int>(alignment_));
    }
  }
  size_t SizeOf(char letter) {
    switch (letter) {
      case 'b':
      case 'B':
      case 'x': return 1;
      case 'h':
      case 'H': return 2;
      case 'l':
      case 'L':
      case 'T':
      case 'd': return 8;
      case 'f': return 4;
      case 's': return 0;
      case 'c': return Count(1);
      case 'i':
      case 'I': {
        const size_t size = Count(4);
        if (size == 0 || size > kMostPackedBytes) {
          luaL_error(lua_, "integral size %d is larger than limit of %d", static_cast<int>(size),
                     static_cast<int>(kMostPackedBytes));
        }
        return size;
      }
      default: luaL_argerror(lua_, 1, lua_pushfstring(lua_, "invalid format option '%c'", letter));
    }
    return 0;
  }

  lua_State* const lua_;
  const char* rest_;
  bool big_end_first_ = false;
  size_t alignment_ = 1;
};

void AddInteger(luaL_Buffer* out, uint64_t value, size_t size, bool big_end_first) {
  for (size_t i = 0; i < size; ++i) {
    const size_t place = big_end_first ? size - 1 - i : i;
    luaL_addchar(out, place < 8 ? static_cast<char>(value >> (8 * place)) : '\0');
  }
}

uint64_t ReadInteger(const char* data, size_t size, bool big_end_first) {
  uint64_t value = 0;
  for (size_t i = 0; i < size; ++i) {
    const auto byte = static_cast<uint8_t>(data[big_end_first ? i : size - 1 - i]);
    value = value << 8 | byte;
  }
  return value;
}

uint64_t BitsOf(lua_Number number) {
  if (number < -0x1p63) return uint64_t{1} << 63;
  if (number < 0) return static_cast<uint64_t>(static_cast<int64_t>(number));
  return number < 0x1p64 ? static_cast<uint64_t>(number) : 0;
}

int Pack(lua_State* lua) {
  FormatReader format(lua, 1);
  // The buffer keeps its pieces on the stack. They must not pass for missing arguments.
  lua_pushnil(lua);
  luaL_Buffer out;
  luaL_buffinit(lua, &out);
  int argument = 2;
  size_t position = 0;
  for (Field field; format.Next(position, &field);) {
    position += field.padding + field.size;
    for (; field.padding > 0; --field.padding) luaL_addchar(&out, '\0');
    switch (field.letter) {
      case 'x': luaL_addchar(&out, '\0'); break;
      case 's':
      case 'c': {
        size_t length = 0;
        const char* const text = luaL_checklstring(lua, argument++, &length);
        const bool is_whole = field.letter == 's' || field.size == 0;
        luaL_argcheck(lua, is_whole || length >= field.size, argument - 1, "string too short");
        luaL_addlstring(&out, text, is_whole ? length : field.size);
        if (is_whole) position += length;
        if (field.letter == 's') {
          luaL_addchar(&out, '\0');
          ++position;
        }
        break;
      }
      case 'f': {
        const auto number = static_cast<float>(luaL_checknumber(lua, argument++));
        AddInteger(&out, std::bit_cast<uint32_t>(number), 4, format.big_end_first());
        break;
      }
      case 'd': {
        const double number = luaL_checknumber(lua, argument++);
        AddInteger(&out, std::bit_cast<uint64_t>(number), 8, format.big_end_first());
        break;
      }
      default:
        AddInteger(&out, BitsOf(luaL_checknumber(lua, argument++)), field.size,
                   format.big_end_first());
    }
  }
  luaL_pushresult(&out);
  return 1;
}

void PushInteger(lua_State* lua, const Field& field, uint64_t bits) {
  const bool is_signed = field.letter >= 'a';
  if (!is_signed) return lua_pushnumber(lua, static_cast<lua_Number>(bits));
  const size_t unused = field.size < 8 ? 64 - 8 * field.size : 0;
  lua_pushnumber(lua, static_cast<lua_Number>(static_cast<int64_t>(bits << unused) >> unused));
}

// For "c0": pops the preceding value, which is the string's length and not a result.
size_t TakeLength(lua_State* lua, int results) {
  if (results == 0 || lua_isnumber(lua, -1) == 0) {
    luaL_error(lua, "format 'c0' needs a previous size");
  }
  const lua_Number length = lua_tonumber(lua, -1);
  lua_pop(lua, 1);
  return length >= 0 && length < 0x1p40 ? static_cast<size_t>(length) : SIZE_MAX / 2;
}

int Unpack(lua_State* lua) {
  FormatReader format(lua, 1);
  size_t length = 0;
  const char* const data = luaL_checklstring(lua, 2, &length);
  const lua_Integer first = luaL_optinteger(lua, 3, 1);
  luaL_argcheck(lua, first > 0, 3, "offset must be 1 or greater");
  size_t position = static_cast<size_t>(first) - 1;
  int results = 0;
  for (Field field; format.Next(position, &field);) {
    if (field.letter == 'c' && field.size == 0) field.size = TakeLength(lua, results--);
    const size_t needed = field.padding + field.size;
    luaL_argcheck(lua, position <= length && needed <= length - position, 2,
                  "data string too short");
    position += field.padding;
    const char* const at = data + position;
    position += field.size;
    if (field.letter == 'x') continue;
    luaL_checkstack(lua, 2, "too many results");
    ++results;
    switch (field.letter) {
      case 'c': lua_pushlstring(lua, at, field.size); break;
      case 's': {
        const void* const zero = std::memchr(at, '\0', length - position);
        if (zero == nullptr) luaL_error(lua, "unfinished string in data");
        const size_t size = static_cast<size_t>(static_cast<const char*>(zero) - at);
        lua_pushlstring(lua, at, size);
        position += size + 1;
        break;
      }
      case 'f': {
        const auto bits = static_cast<uint32_t>(ReadInteger(at, 4, format.big_end_first()));
        lua_pushnumber(lua, std::bit_cast<float>(bits));
        break;
      }
      case 'd':
        lua_pushnumber(lua, std::bit_cast<double>(ReadInteger(at, 8, format.big_end_first())));
        break;
      default: PushInteger(lua, field, ReadInteger(at, field.size, format.big_end_first()));
    }
  }
  lua_pushinteger(lua, static_cast<lua_Integer>(position) + 1);
  return results + 1;
}

int Size(lua_State* lua) {
  FormatReader format(lua, 1);
  size_t position = 0;
  for (Field field; format.Next(position, &field);) {
    if (field.letter == 's') luaL_argerror(lua, 1, "option 's' has no fixed size");
    if (field.size == 0) luaL_argerror(lua, 1, "option 'c0' has no fixed size");
    position += field.padding + field.size;
  }
  lua_pushinteger(lua, static_cast<lua_Integer>(position));
  return 1;
}

constexpr luaL_Reg kStructFunctions[] = {
    {"pack", Pack}, {"unpack", Unpack}, {"size", Size}, {nullptr, nullptr}};

}  // namespace

void OpenStruct(lua_State* lua) {
  lua_newtable(lua);
  luaL_register(lua, nullptr, kStructFunctions);
}

}  // namespace cartwheel
