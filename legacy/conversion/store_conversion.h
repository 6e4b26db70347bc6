// StoreConversion: turns a store of the first release into one of today. It runs at a start, before
// the engine opens, and blocks.
//
// Plan reads every record, and changes no file. Run writes the records and hints into a new tree
// beside the old one, syncs it, and renames it. The new tree's mark lies behind the old log, so the
// engine removes that log. Until the rename, the first release can still open the store. After a
// kill, the next start finds the old tree and begins anew, or finds the new tree and is done.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/log_level.h"
#include "base/status.h"
#include "legacy/conversion/first_store.h"
#include "storage/image.h"

namespace cartwheel::legacy {

// The bytes that this process may still write on the directory's disk.
Result<uint64_t> FreeDiskBytes(const std::string& directory);

using ConversionLog = std::function<void(LogLevel, std::string_view)>;

struct StoreConversionOptions {
  std::string directory;
  bool recover = false;  // leave out what cannot be converted, instead of refusing
  // The control image is of the first release. A log without a tree is then old, too.
  bool has_first_control = false;
  std::map<uint32_t, uint64_t> flushed_before = {};  // of the cluster state
  ConversionLog log = [](LogLevel, std::string_view) {};
  std::chrono::milliseconds progress_interval{2000};
  std::function<Result<uint64_t>(const std::string&)> free_bytes = FreeDiskBytes;
};

class StoreConversion {
 public:
  // Returns nothing if the store needs no conversion. Refuses a store of a later release, damage,
  // and a disk without room. The error is one line for the user.
  static Result<std::optional<StoreConversion>> Plan(StoreConversionOptions options);

  // The new tree will not be larger.
  uint64_t needed_bytes() const { return needed_bytes_; }
  // The caller must sync the directory before the engine opens it.
  Result<void> Run();

 private:
  struct Findings {
    uint64_t records = 0;  // converted, with the hints
    uint64_t hints = 0;
    uint64_t damaged = 0;
    uint64_t reserved = 0;  // live keys in the databases that now hold scripts and libraries
  };
  using Sink = std::function<Result<void>(const Position& place, uint32_t db, Image image)>;

  StoreConversion(StoreConversionOptions options, FirstStore store, bool lacks_tree);

  // Gives each converted record to the sink, and logs the progress of `activity`.
  Result<Findings> ConvertAll(std::string_view activity, const Sink& sink) const;
  bool IsLive(const FirstRecord& record) const;
  Result<void> Survey();
  Result<void> CheckRoom() const;
  Result<void> WriteNewTree() const;
  Result<void> RemoveNewTree() const;
  Result<void> NoteLosses() const;
  std::string new_path() const;

  StoreConversionOptions options_;
  FirstStore store_;
  bool lacks_tree_;
  Findings findings_;
  uint64_t needed_bytes_ = 0;
};

}  // namespace cartwheel::legacy
