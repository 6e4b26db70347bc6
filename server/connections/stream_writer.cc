#include "server/connections/stream_writer.h"

#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <utility>
#include <vector>

#include "base/check.h"

namespace cartwheel {
namespace {

// Some functions keep a buffer's length in an unsigned int. So larger outputs go in pieces.
constexpr size_t kPieceBytes = 1 << 30;

uv_buf_t BufferOf(const char* bytes, size_t size) {
  const size_t piece = std::min(size, kPieceBytes);
  return uv_buf_init(const_cast<char*>(bytes), static_cast<unsigned>(piece));
}

}  // namespace

StreamWriter::StreamWriter(uv_stream_t* stream, std::function<void(int error)> done)
    : stream_(stream), done_(std::move(done)) {
  request_.data = this;
}

// All our streams are sockets. send takes a shorter way through the kernel than libuv's write.
ssize_t StreamWriter::TryWrite(std::string_view bytes) {
  CHECK(!busy_);
  uv_os_fd_t fd = -1;
  if (const int error = uv_fileno(reinterpret_cast<uv_handle_t*>(stream_), &fd)) return error;
  const ssize_t count = send(fd, bytes.data(), bytes.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
  if (count >= 0) return count;
  const bool may_retry = errno == EAGAIN || errno == EINTR || errno == ENOBUFS;
  return may_retry ? 0 : uv_translate_sys_error(errno);
}

int StreamWriter::Keep(std::string bytes, size_t offset) {
  const Bytes all = std::move(bytes);
  return Keep(Rope(all.Keep(all.view().substr(offset))));
}

int StreamWriter::Keep(Rope bytes) {
  CHECK(!busy_ && !bytes.empty());
  kept_ = std::move(bytes);
  std::vector<uv_buf_t> buffers;
  kept_.ForEach([&](std::string_view rest) {
    for (; !rest.empty(); rest.remove_prefix(buffers.back().len)) {
      buffers.push_back(BufferOf(rest.data(), rest.size()));
    }
  });
  const auto done = [](uv_write_t* request, int status) {
    auto* self = static_cast<StreamWriter*>(request->data);
    self->busy_ = false;
    self->kept_.Clear();
    self->done_(status);
  };
  const int error =
      uv_write(&request_, stream_, buffers.data(), static_cast<unsigned>(buffers.size()), done);
  busy_ = error == 0;
  return error;
}

}  // namespace cartwheel
