// The replica's side of PSYNC, up to the first byte of the stream of commands:
//
//   REPLCONF capa eof capa psync2
//   REPLCONF version 9.0.0       without it, Valkey sends no field that has an expiry
//   PSYNC ? -1                   +FULLRESYNC id offset, and then a snapshot
//   PSYNC id offset+1            +CONTINUE [id], if the source still has the bytes after offset
//   snapshot := "$" length CRLF rdb | "$EOF:" mark:40 CRLF rdb mark:40
//
// While it prepares a snapshot, the source sends empty lines. The main thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "base/status.h"
#include "ctl/copying/scratch_file.h"
#include "ctl/copying/source.h"
#include "ctl/frame/connection.h"
#include "ctl/frame/console.h"
#include "migration/rdb_contents.h"

namespace cartwheel::ctl {

// A place in a source's stream of commands.
struct StreamPlace {
  std::string id;       // the source takes a new one when it restarts or is promoted
  uint64_t offset = 0;  // the bytes before this place
  uint32_t db = 0;      // the stream has selected it, and does not say so again
};

// Where the source is now, from the text of its INFO. Nothing if it does not say.
std::optional<StreamPlace> PlaceInInfo(std::string_view info);

// Returns whether the stream goes on after `place`. If not, the connection is of no further use.
Result<bool> AskToContinue(Connection* source, const StreamPlace& place);

// Returns the place of the snapshot that follows. Fails with ErrorCode::kInvalid if the source
// forbids PSYNC or lacks it.
Result<StreamPlace> AskForSnapshot(Connection* source);

// A whole RDB file of the source.
struct Snapshot {
  std::unique_ptr<ScratchFile> file;
  uint64_t bytes = 0;

  RdbSource Bytes() const;
};

// A stop signal ends it. It does not check the file.
Result<Snapshot> ReceiveSnapshot(Connection* source, const std::string& directory,
                                 Console* console);

// Checks the whole file.
Result<RdbContents> CheckSnapshot(const Snapshot& snapshot, const DatabaseChoice& choice,
                                  const LoadOptions& load, Console* console);

}  // namespace cartwheel::ctl
