#include "storage/lmdb/tree/page_guard.h"

#include <sys/mman.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <mutex>

namespace cartwheel {
namespace {

constexpr std::array<int, 2> kSignals{SIGSEGV, SIGBUS};
constexpr size_t kPageBytes = 4096;
// Linux reads ahead by one window at most, however much we ask for.
constexpr size_t kWindowBytes = 128 << 10;

// The handlers that were installed before ours, in the order of kSignals.
std::array<struct sigaction, kSignals.size()> earlier{};

void OnSignal(int number) {
  PageGuard::Fault();
  // The fault is not ours. Restore the earlier handler, which gets the fault when it repeats.
  for (size_t i = 0; i < kSignals.size(); ++i) {
    if (kSignals[i] == number) sigaction(number, &earlier[i], nullptr);
  }
}

}  // namespace

thread_local sigjmp_buf* PageGuard::back_ = nullptr;

void PageGuard::Install() {
  static std::once_flag once;
  std::call_once(once, [] {
    for (size_t i = 0; i < kSignals.size(); ++i) {
      struct sigaction action {};
      action.sa_handler = OnSignal;
      // The jump out of the handler must not leave the signal blocked.
      action.sa_flags = SA_NODEFER | SA_ONSTACK;
      sigaction(kSignals[i], &action, &earlier[i]);
    }
  });
}

void PageGuard::Fault() {
  if (back_ != nullptr) siglongjmp(*back_, 1);
}

void PageGuard::AfterFault() {
  sigset_t signals;
  sigemptyset(&signals);
  for (const int number : kSignals) sigaddset(&signals, number);
  pthread_sigmask(SIG_UNBLOCK, &signals, nullptr);
}

// Nothing faults here: the kernel refuses unmapped addresses.
void PageGuard::ReadAhead(std::string_view bytes) {
  const size_t before = reinterpret_cast<uintptr_t>(bytes.data()) % kPageBytes;
  char* const begin = const_cast<char*>(bytes.data()) - before;
  const size_t size = bytes.size() + before;
  // Other reads queue behind these, so only a few MiB are asked for at a time.
  constexpr size_t kStretchBytes = 8 << 20;
  for (size_t from = 0; from < size; from += kStretchBytes) {
    const size_t end = std::min(size, from + kStretchBytes);
    for (size_t at = from; at < end; at += kWindowBytes) {
      madvise(begin + at, std::min(kWindowBytes, end - at), MADV_WILLNEED);
    }
    madvise(begin + from, end - from, MADV_POPULATE_READ);
  }
}

void PageGuard::AskFor(std::string_view bytes) {
  const size_t before = reinterpret_cast<uintptr_t>(bytes.data()) % kPageBytes;
  madvise(const_cast<char*>(bytes.data()) - before, bytes.size() + before, MADV_WILLNEED);
}

void PageGuard::Touch(std::string_view bytes) {
  const volatile char* const at = bytes.data();
  for (size_t i = 0; i < bytes.size(); i += kPageBytes) (void)at[i];
  if (!bytes.empty()) (void)at[bytes.size() - 1];
}

}  // namespace cartwheel
