#include "io/threads/io_threads.h"

#include <algorithm>
#include <utility>

#include "io/threads/io_thread.h"
#include "io/threads/thread_stream.h"

namespace cartwheel {
namespace {

// Only the clients of one thread reach the loop in the order in which they have sent. Scripts and
// tests with a few connections often rely on that, and one thread is enough for them.
constexpr size_t kFewStreams = 16;

}  // namespace

IoThreads::IoThreads(uv_loop_t* loop, size_t count, void (*begin)()) {
  waker_.Start(loop, [this] { Deliver(); });
  for (size_t number = 1; number <= count; ++number) {
    threads_.push_back(std::make_unique<IoThread>(number, &waker_, begin));
  }
}

IoThreads::~IoThreads() = default;

std::unique_ptr<ByteStream> IoThreads::NewStream(ByteStream::Owner* owner) {
  const auto streams = [](const auto& thread) { return thread->streams; };
  IoThread* thread = threads_.front().get();
  if (thread->streams >= kFewStreams)
    thread = std::ranges::min_element(threads_, {}, streams)->get();
  return std::make_unique<ThreadStream>(this, thread, owner);
}

bool IoThreads::has_outgoing() const {
  return std::ranges::any_of(threads_, [](const auto& thread) { return thread->has_outgoing(); });
}

void IoThreads::Post(int64_t now_us) {
  for (const auto& thread : threads_) thread->Post(now_us);
}

int64_t IoThreads::UnsentSinceUs() {
  int64_t since_us = INT64_MAX;
  for (const auto& thread : threads_) since_us = std::min(since_us, thread->UnsentSinceUs());
  return since_us;
}

size_t IoThreads::PassingBytes() {
  size_t bytes = passing_bytes_;
  for (const auto& thread : threads_) bytes += thread->PassingBytes();
  return bytes;
}

void IoThreads::Stop() {
  for (const auto& thread : threads_) thread->Stop();
  Deliver();
}

void IoThreads::ResumeSoon(ThreadStream* stream) {
  if (resuming_.empty()) waker_.Wake();
  resuming_.push_back(stream);
}

void IoThreads::Deliver() {
  for (ThreadStream* const stream : std::exchange(resuming_, {})) stream->Resume();
  for (const auto& thread : threads_) thread->Deliver();
}

}  // namespace cartwheel
