#include "io/threads/io_thread.h"

#include <pthread.h>

#include <string>

#include "base/check.h"
#include "io/process/thread_signals.h"
#include "io/process/wake_policy.h"
#include "io/threads/thread_stream.h"

namespace cartwheel {

IoThread::IoThread(size_t number, const LoopWaker* main_loop, void (*begin)())
    : to_loop_(main_loop) {
  CHECK(uv_loop_init(&loop_) == 0);
  waker_.Start(&loop_);
  thread_ = std::thread([this, number, begin] {
    begin();
    Run(number);
  });
}

void IoThread::Stop() {
  if (!thread_.joinable()) return;
  to_sockets_.Post();
  stops_ = true;
  waker_.Wake();
  thread_.join();
}

void IoThread::Run(size_t number) {
  BlockSignalsInThisThread();
  pthread_setname_np(pthread_self(), ("io-" + std::to_string(number)).c_str());
  WakePolicy wake_policy;
  for (bool stops = false; !stops;) {
    uv_run(&loop_, UV_RUN_ONCE);
    wake_policy.NoteTurn(static_cast<int64_t>(uv_hrtime() / 1000), /*reads_cold=*/false);
    stops = stops_;
    // The main loop can work on these reads while this thread writes.
    to_loop_.Post();
    to_sockets_.Deliver();
    to_loop_.Post();
  }
  waker_.Close();
  uv_run(&loop_, UV_RUN_DEFAULT);
  CHECK(uv_loop_close(&loop_) == 0);
  to_loop_.Post();
}

}  // namespace cartwheel
