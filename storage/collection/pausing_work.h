// PausingWork: work on copies of collections, a slice at a time. It also pauses for cold pages.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <utility>

#include "base/fiber.h"
#include "base/work_meter.h"
#include "storage/collection/interruption.h"
#include "storage/collection/page_reader.h"

namespace cartwheel {

struct Slicing {
  uint64_t slice_work = UINT64_MAX;  // in the units of base/work_meter.h
  PageCache* pages = nullptr;        // of the node, if it has any
};

class PausingWork {
 public:
  // A lost page ends the work early.
  PausingWork(const Slicing& slicing, std::function<void()> work)
      : slice_work_(slicing.slice_work),
        pages_(slicing.pages != nullptr ? slicing.pages->shared_from_this() : nullptr),
        fiber_([this, work = std::move(work)] {
          is_whole_ = RunInterruptible(work);
          reader_.End();
        }) {}
  // Interrupts the work. So declare it after all that the work uses.
  ~PausingWork() {
    reader_.Cancel();
    while (has_begun_ && !done()) Resume();
  }
  PausingWork(const PausingWork&) = delete;
  PausingWork& operator=(const PausingWork&) = delete;

  void Resume() {
    const PageReader::Scope scope(&reader_);
    has_begun_ = true;
    spent_ = 0;
    fiber_.Resume();
  }
  bool done() const { return fiber_.done(); }
  // Whether it is done, and was not interrupted.
  bool is_whole() const { return is_whole_; }

  // --- from within the work
  void Spend(uint64_t work) {
    spent_ += work;
    if (spent_ >= slice_work_) reader_.Pause();
  }
  void Pause() { reader_.Pause(); }
  // For work that counts by itself. The destructor does not interrupt such work, but finishes it.
  WorkMeter MakeMeter(uint64_t slice_work) { return WorkMeter(slice_work, &fiber_); }
  // The work holds no view of a block just now.
  void Unpin() { reader_.Unpin(); }

 private:
  const uint64_t slice_work_;
  const std::shared_ptr<PageCache> pages_;
  uint64_t spent_ = 0;
  bool has_begun_ = false;
  bool is_whole_ = false;
  Fiber fiber_;
  PageReader reader_{pages_.get(), &fiber_};
};

}  // namespace cartwheel
