// LZF: the compression of long strings in Redis's dumps, in the format of LibLZF.
//
// Grammar:
//   packed     := { literal | repetition }
//   literal    := count - 1:byte bytes                        count: 1 to 32
//   repetition := (length - 2) << 5 | high:byte low:byte      length: 3 to 8
//               | 7 << 5 | high:byte length - 9:byte low:byte
// A repetition copies from (high << 8 | low) + 1 bytes before the end of the output. It may run on
// into the bytes that it writes itself.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace cartwheel {

// The result may be longer than the text, which must be shorter than 4 GiB.
std::string Pack(std::string_view text);

// Replaces `text` with the unpacked bytes. If their size is not exactly `bytes`, returns false
// without changing or allocating anything.
bool Unpack(std::string_view packed, uint64_t bytes, std::string* text);

}  // namespace cartwheel
