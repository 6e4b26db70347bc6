#include "io/threads/thread_stream.h"

#include <utility>

#include "base/check.h"
#include "io/network/listener.h"
#include "io/threads/io_threads.h"

namespace cartwheel {

ThreadStream::ThreadStream(IoThreads* threads, IoThread* thread, Owner* owner)
    : threads_(*threads), thread_(*thread), owner_(*owner) {
  ++thread_.streams;
}

int ThreadStream::Accept(uv_stream_t* listener, std::unique_ptr<TlsSession> tls) {
  const int fd = AcceptDescriptor(listener, FileUse::kClient);
  if (fd < 0) return fd;
  fd_ = fd;
  securing_ = tls != nullptr;
  other_end_ = std::make_unique<SocketEnd>(thread_.place(), this, fd,
                                           listener->type == UV_NAMED_PIPE, std::move(tls));
  Tell(ToSocket::kOpen);
  return 0;
}

void ThreadStream::SetWindows(size_t input_bytes, size_t output_bytes) {
  output_window_ = static_cast<int64_t>(output_bytes);
  if (closing_ || input_window_ == static_cast<int64_t>(input_bytes)) return;
  input_window_ = static_cast<int64_t>(input_bytes);
  if (reads_ || granted_ > input_window_) RenewCredit();
}

void ThreadStream::RenewCredit() {
  Tell(ToSocket::kCredit, input_window_ - granted_);
  granted_ = input_window_;
}

int ThreadStream::StartReading() {
  if (closing_) return UV_EINVAL;
  reads_ = true;
  if (held_.empty() && read_end_ == 0) {
    if (granted_ <= input_window_ / 2) RenewCredit();
  } else if (!std::exchange(resumes_, true)) {
    threads_.ResumeSoon(this);
  }
  return 0;
}

std::string_view ThreadStream::HandOver(std::string_view bytes) {
  while (reads_ && !bytes.empty()) {
    const std::span<char> room = owner_.Room();
    const size_t count = bytes.copy(room.data(), room.size());
    bytes.remove_prefix(count);
    granted_ -= static_cast<int64_t>(count);
    owner_.OnRead({room.data(), count});
  }
  // An owner that has stopped may want a smaller window first.
  if (reads_ && granted_ <= input_window_ / 2) RenewCredit();
  return bytes;
}

void ThreadStream::HandOverHeld() {
  if (!reads_) return;
  std::string(HandOver(held_)).swap(held_);
  if (reads_ && read_end_ != 0) owner_.OnReadEnd(std::exchange(read_end_, 0));
}

void ThreadStream::Resume() {
  resumes_ = false;
  if (!closing_) return HandOverHeld();
  if (other_end_ == nullptr) End();
}

void ThreadStream::Receive(ToLoop kind, int64_t number, std::string_view bytes) {
  if (closing_ && kind != ToLoop::kClosed) return;
  switch (kind) {
    case ToLoop::kSecured:
      securing_ = false;
      peer_names_ = bytes;
      return owner_.OnSecured();
    case ToLoop::kRead: held_.append(held_.empty() ? HandOver(bytes) : bytes); return;
    case ToLoop::kReadEnd:
      read_end_ = static_cast<int>(number);
      failure_ = bytes;
      if (held_.empty()) HandOverHeld();
      return;
    case ToLoop::kFull: SetPassing(0); return owner_.OnSocketFull();
    case ToLoop::kWritten:
      SetPassing(0);
      writing_ = false;
      kept_bytes_ = unsent_bytes_ = 0;
      return owner_.OnWritten(static_cast<int>(number));
    case ToLoop::kUnsent: unsent_bytes_ = writing_ ? static_cast<size_t>(number) : 0; return;
    case ToLoop::kClosed: has_sent_all_ = number == 1; return End();
  }
}

ssize_t ThreadStream::TryWrite(std::string_view bytes) {
  CHECK(!writing_);
  if (closing_) return UV_EBADF;
  if (unconfirmed_ + std::ssize(bytes) > output_window_) return 0;
  unconfirmed_ += std::ssize(bytes);
  Tell(ToSocket::kWrite, 0, bytes);
  return std::ssize(bytes);
}

int ThreadStream::Keep(std::string bytes, size_t offset) {
  CHECK(!writing_ && !closing_);
  bytes.erase(0, offset);
  kept_bytes_ = unsent_bytes_ = bytes.size();
  SetPassing(bytes.capacity());
  other_end_->kept = std::move(bytes);
  Confirm();
  return 0;
}

void ThreadStream::SetPassing(size_t bytes) {
  threads_.NotePassing(std::exchange(passing_bytes_, bytes), bytes);
}

void ThreadStream::Confirm() {
  writing_ = true;
  unconfirmed_ = 0;
  Tell(ToSocket::kConfirm);
}

size_t ThreadStream::UnsentBytes() const {
  if (writing_ && !closing_) Tell(ToSocket::kAskUnsent);
  return unsent_bytes_;
}

bool ThreadStream::Drain() {
  if (!writing_ && !closing_ && unconfirmed_ > 0) Confirm();
  return !writing_;
}

void ThreadStream::Close() {
  CHECK(!std::exchange(closing_, true));
  reads_ = false;
  fd_ = -1;
  if (other_end_ != nullptr) return Tell(ToSocket::kClose);
  resumes_ = true;
  threads_.ResumeSoon(this);
}

void ThreadStream::End() {
  SetPassing(0);
  if (resumes_) threads_.Forget(this);
  --thread_.streams;
  owner_.OnClosed();
}

std::string ThreadStream::Explain(int error) const {
  return failure_.empty() ? uv_strerror(error) : failure_;
}

}  // namespace cartwheel
