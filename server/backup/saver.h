// Saver: writes a backup of the ring into a file of this node, for SAVE and BGSAVE. The core gives
// the bytes, and a thread writes them. It must outlive the loop's last run. The loop's thread only.
#pragma once

#include <uv.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "base/status.h"
#include "cluster/api/client_op.h"
#include "io/files/replacing_file.h"

namespace cartwheel {

class Saver {
 public:
  // Hands an operation to the core. `then` is empty if no answer is needed.
  using Ask = std::function<void(const BackupOperation&, std::function<void(Answer&)> then)>;
  using Saved = std::function<void(const Result<SavedBackup>&)>;

  // With `shares_disk`, a save leaves room for the engine's own files.
  Saver(uv_loop_t* loop, bool shares_disk, Ask ask)
      : loop_(loop), shares_disk_(shares_disk), ask_(std::move(ask)) {}

  // One save at a time. `saved` runs in a later turn, and may begin the next.
  void Save(std::string path, Saved saved);

 private:
  void Write();
  void WriteInThread();
  void OnWritten();
  void OnAnswer(Answer& answer);

  uv_loop_t* const loop_;
  const bool shares_disk_;
  const Ask ask_;
  Saved saved_;
  SavedBackup sum_;

  // The thread has these while it writes.
  uv_work_t request_{};
  std::string path_;
  std::unique_ptr<ReplacingFile> file_;
  BackupAnswer part_;
  Result<void> outcome_;
  std::string warning_;
};

}  // namespace cartwheel
