// Socket buffers: how much the kernel keeps for one TCP connection. It lets a buffer grow to
// several MiB, too much for a client that has not authenticated.
#pragma once

#include <cstddef>

namespace cartwheel {

// Keeps the buffers small. Does nothing before Linux 5.14, which could not undo it.
void KeepSocketBuffersSmall(int fd);
// Lets the kernel choose their sizes again.
void FreeSocketBuffers(int fd);

// The fate of the written bytes. A peer that has closed its socket refuses them. A peer that has
// only closed its side takes them.
enum class SentBytes { kTaken, kUnderWay, kRefused };
SentBytes CheckSentBytes(int fd);
// Those that the kernel still keeps.
size_t UntakenSocketBytes(int fd);
// Whether the peer has closed at least its side, although no read may have shown that yet.
bool HasHungUp(int fd);
// The bytes that the kernel has received, and that nobody has read yet.
size_t UnreadSocketBytes(int fd);

}  // namespace cartwheel
