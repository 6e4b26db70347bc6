// DueWalk: follows the engine's index of due times (storage/due.h), and hands each record to its
// owner when its time has come. It works in slices, and lets a thread read the records first.
//
// Its *front* only moves forward, so it meets each entry once. An entry may remain behind the
// front: its work was put off, or it was stored late. A slower *second pass* returns for those.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>

#include "cluster/api/slice_timer.h"
#include "cluster/replica/read_ticket.h"
#include "storage/engine.h"

namespace cartwheel {

class DueWalk {
 public:
  static constexpr size_t kSliceEntries = 1000;
  static constexpr int64_t kSoonUs = ReadTicket::kPollUs;
  static constexpr int64_t kPassPauseUs = 25'000;  // between two slices of a second pass

  // `engine` outlives this.
  DueWalk(StorageEngine* engine, DueKind kind) : engine_(engine), kind_(kind) {}

  // Takes the time of DueWork::new_due.
  void NoteNew(int64_t at_ms);
  // The entry's work is put off until a second pass.
  void PutOff(const Due& due);
  // Begins a second pass, if one is needed and none is under way.
  void BeginSecondPass();

  struct Work {
    Due until;  // the last entry whose time has come
    std::function<void(const Due&)> run;
    std::function<bool(const Due&)> wants = nullptr;  // decides before the record is read
  };
  // Returns how soon the next slice should follow, in microseconds. Nothing if all is done.
  std::optional<int64_t> Slice(int64_t now_us, const SliceTimer& timer, const Work& work);

  // The front has handed out all entries up to this one.
  const Due& passed() const { return passed_; }
  // Whether only a new entry can give this walk work.
  bool IsIdle() const { return next_ms_ == kNotDue && found_.empty() && !left_ && !pass_; }
  // About how many entries were put off, and have not been met again.
  uint64_t put_off() const { return (left_ ? left_->count : 0) + (pass_ ? pass_->count : 0); }

 private:
  struct Span {
    Due after;
    Due last;
    uint64_t count = 0;
  };

  void Leave(const Due& after, const Due& last);
  // Moves `*after` towards `last`. Returns the time of the first entry that it has not taken.
  int64_t Collect(Due* after, const Due& last, const SliceTimer& timer, const Work& work);
  void GoOnWithPass(const SliceTimer& timer, const Work& work);

  StorageEngine* engine_;
  DueKind kind_;
  Due front_;
  int64_t next_ms_ = 0;  // no entry behind the front is earlier
  Due passed_;
  std::optional<Span> left_;  // for the next second pass
  std::optional<Span> pass_;
  int64_t pass_at_us_ = 0;
  std::deque<Due> found_;
  bool is_read_ = false;  // found_ is in the page cache
  ReadTicket ticket_;
};

}  // namespace cartwheel
