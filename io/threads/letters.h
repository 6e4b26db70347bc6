// The letters between the two ends of a connection: its ThreadStream on the loop, and its SocketEnd
// on an I/O thread (docs/internals/server.md).
#pragma once

#include <cstdint>

#include "io/threads/mailbox.h"

namespace cartwheel {

class SocketEnd;
class ThreadStream;

enum class ToSocket : uint8_t {
  kOpen,
  kCredit,     // it may read `number` more bytes; a negative number takes credit back
  kWrite,      // the bytes; no answer
  kConfirm,    // write the kept bytes, if any, and answer kWritten
  kAskUnsent,  // answer kUnsent
  kClose,      // the last letter; answer kClosed
};

enum class ToLoop : uint8_t {
  kSecured,
  kRead,     // the bytes
  kReadEnd,  // `number` is the error, and the bytes explain it
  kFull,     // the socket is full, so kWritten comes later
  kWritten,  // the kernel has all bytes, or `number` is the error
  kUnsent,   // `number` bytes still wait for the socket
  kClosed,   // the last letter; `number` is 1 if all bytes were sent
};

using SocketMail = Mail<SocketEnd, ToSocket>;
using LoopMail = Mail<ThreadStream, ToLoop>;

}  // namespace cartwheel
