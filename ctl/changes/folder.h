// Folder: the files of a continuous backup. A *generation* is a snapshot, and the files of steps
// behind it. Redis's manifest names the latest one. We go by the files' names alone:
//
//   appendonly.aof.GENERATION.base.rdb    appendonly.aof.GENERATION.NUMBER.incr.aof
//
// A generation counts once it has its first step, because a snapshot alone has no single moment.
// Each later file begins with an empty step that repeats the last place. All calls block.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "base/status.h"
#include "ctl/changes/step_file.h"

namespace cartwheel::ctl {

struct Generation {
  uint64_t number = 0;
  uint64_t files = 0;    // of steps
  int64_t first_ms = 0;  // the time of its first step; 0 if it has none
};

class Folder {
 public:
  explicit Folder(std::string path) : path_(std::move(path)) {}
  Folder(const Folder&) = delete;
  Folder& operator=(const Folder&) = delete;
  ~Folder();

  const std::string& path() const { return path_; }
  std::string BasePath(uint64_t generation) const;
  std::string StepsPath(uint64_t generation, uint64_t number) const;

  // The oldest first. It fails if there is none with a step.
  Result<std::vector<Generation>> List() const;
  // Reads the generation's steps until `on_step` returns false. Returns whether the last file is
  // cut. The errors are those of StepFileReader::Next.
  Result<bool> Read(const Generation& generation, const OnRecord& on_record,
                    const std::function<bool(const StepEnd&)>& on_step) const;

  // --- for the one writer
  // Creates and locks the folder, and removes what an earlier writer has left unfinished. Returns
  // the generations.
  Result<std::vector<Generation>> Take();
  Result<void> WriteManifest(const Generation& generation) const;
  void Remove(const Generation& generation) const;
  uint64_t BytesOfSteps(const Generation& generation) const;

 private:
  // Also those without a step.
  Result<std::vector<Generation>> Find(std::vector<std::string>* other_names) const;

  const std::string path_;
  int lock_ = -1;
};

}  // namespace cartwheel::ctl
