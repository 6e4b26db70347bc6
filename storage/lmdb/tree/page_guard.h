// PageGuard: LMDB reads its file through a memory map, and trusts the contents. An unreadable page
// raises SIGBUS. A page that the disk has changed may lead LMDB anywhere (SIGSEGV, or one of its
// assertions). Work that runs under the guard fails instead. A fault anywhere else has its usual
// effect. Any thread; not nested.
#pragma once

#include <csetjmp>
#include <string_view>

namespace cartwheel {

class PageGuard {
 public:
  // Installs the handlers, once in a process.
  static void Install();
  // Ends the work that this thread runs under the guard, if any, as a fault would.
  static void Fault();

  // Returns false if a page could not be read. LMDB's operation then stays half done, and the
  // work's destructors do not run. So the work should consist of plain calls. Not inlined, so that
  // the caller's registers survive the jump.
  template <typename Work>
  [[nodiscard, gnu::noinline]] static bool Run(const Work& work) {
    sigjmp_buf back;
    if (sigsetjmp(back, 0) != 0) {
      back_ = nullptr;
      AfterFault();
      return false;
    }
    back_ = &back;
    work();
    back_ = nullptr;
    return true;
  }

  // Looks at every page of the bytes, so that using them later does not fault.
  static void Touch(std::string_view bytes);
  // Reads all pages from the disk at once. LMDB's map would read them one by one. The bytes may be
  // gone by now. This pays only for large values.
  static void ReadAhead(std::string_view bytes);
  // Has the disk begin to read a small value, and does not wait.
  static void AskFor(std::string_view bytes);

 private:
  // The jump may have left the signals blocked: ThreadSanitizer installs handlers that block all.
  static void AfterFault();

  static thread_local sigjmp_buf* back_;
};

}  // namespace cartwheel
