// LMDB writes a value in one call, and has no hook for that. So the linker sends its calls of
// pwrite and writev here (--wrap). An early sync never harms a transaction.
#include "storage/lmdb/tree/paced_writes.h"

#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <span>

// NOLINTBEGIN: the linker dictates these names.
extern "C" ssize_t __real_pwrite(int file, const void* bytes, size_t size, off_t offset);
extern "C" ssize_t __real_writev(int file, const iovec* parts, int count);

extern "C" ssize_t __wrap_pwrite(int file, const void* bytes, size_t size, off_t offset) {
  if (!cartwheel::PacedWrites::active()) return __real_pwrite(file, bytes, size, offset);
  for (size_t done = 0; done < size;) {
    if (done > 0 && ::fdatasync(file) != 0) return -1;
    const ssize_t written =
        __real_pwrite(file, static_cast<const char*>(bytes) + done,
                      std::min(size - done, cartwheel::kMostUnsyncedBytes), offset + done);
    if (written <= 0) return written;
    done += written;
  }
  return size;
}

// LMDB seeks before each call, so the file's offset need not move.
extern "C" ssize_t __wrap_writev(int file, const iovec* parts, int count) {
  const std::span all(parts, count);
  const auto is_large = [](const iovec& part) {
    return part.iov_len > cartwheel::kMostUnsyncedBytes;
  };
  if (!cartwheel::PacedWrites::active() || std::ranges::none_of(all, is_large))
    return __real_writev(file, parts, count);
  const off_t offset = ::lseek(file, 0, SEEK_CUR);
  ssize_t done = 0;
  for (const iovec& part : all) {
    const ssize_t written = __wrap_pwrite(file, part.iov_base, part.iov_len, offset + done);
    if (written <= 0) return written;
    done += written;
  }
  return done;
}
// NOLINTEND

namespace cartwheel {

constinit thread_local bool PacedWrites::active_ = false;

}  // namespace cartwheel
