// LastRun: a note that tells the next run whether writes may have been lost in between. It names
// the machine's boot. It says whether acknowledged writes were synced, whether the run ended
// cleanly, and whether it dropped damaged records. It is one small file of fixed length, written in
// place. A torn file counts as not clean.
//
//   run := checksum:fixed64 closed:byte synced:byte dropped:byte boot:36 bytes file:fixed64
//
// checksum is XXH3 over the bytes that follow it. `boot` is the kernel's boot id, or zeros if that
// is unknown. `file` is the inode of the file itself. In a directory that was restored from a copy,
// the inode differs or the time was set back. Such a directory may lack writes that were
// acknowledged after the copy was made.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/status.h"
#include "storage/file.h"

namespace cartwheel {

struct LastRun {
  bool closed = false;   // all writes of the run are on the disk
  bool synced = false;   // an acknowledged write was on the disk (fsync always)
  bool dropped = false;  // it dropped damaged records, which may not be back yet
  std::string boot;      // kBootBytes, or empty: unknown
  bool copied = false;   // the file is a copy of the one that was written; not stored
};

inline constexpr size_t kBootBytes = 36;

// The machine's current boot id. Empty if the kernel does not tell it.
std::string ReadBootId();

// Returns nothing if the directory has no such file. A damaged file gives a run of unknown boot.
Result<std::optional<LastRun>> ReadLastRun(FileSystem* files, const std::string& directory);
// The note is on the disk when this returns.
Result<void> WriteLastRun(FileSystem* files, const std::string& directory, const LastRun& run);

// Why writes that the last run acknowledged may be missing now. Empty if none can be.
std::string WhatMayBeLost(const LastRun& run, std::string_view boot_now);

// Reads the last run's note at a start, and keeps this run's note true.
class RunNotes {
 public:
  // `run` has this run's `synced` and `boot`.
  RunNotes(FileSystem* files, std::string directory, LastRun run)
      : files_(files), directory_(std::move(directory)), run_(std::move(run)) {}

  // Reads the last run's note. `has_run` says that there must be one.
  Result<void> Judge(bool has_run, bool tree_is_new);
  // After Judge: other files show a loss, and `why` replaces any earlier reason. The start goes on
  // to mend those files. So the note tells each later start, until NoteRunning.
  Result<void> NoteLoss(std::string why);
  const std::string& may_have_lost() const { return may_have_lost_; }

  // Replaces the last run's note. So call it only once the caller knows what may be lost.
  Result<void> NoteRunning() { return noted_ ? Result<void>() : Write(); }
  // The next NoteRunning tells the next start.
  void NoteDroppedDamaged() {
    if (!std::exchange(run_.dropped, true)) noted_ = false;
  }
  Result<void> NoteClosed();

 private:
  Result<void> Write();

  FileSystem* const files_;
  const std::string directory_;
  LastRun run_;
  std::string may_have_lost_;  // unless it is empty or `noted_`, the next Judge finds a loss, too
  bool noted_ = false;         // the file has `run_`
};

}  // namespace cartwheel
