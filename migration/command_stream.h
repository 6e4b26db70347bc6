// CommandStream: reads the writes that a Redis sends to its replicas, or keeps in an append-only
// file. It does no I/O: its caller puts the bytes in. One thread.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "base/status.h"
#include "protocol/request_parser.h"

namespace cartwheel {

using OwnedCommand = std::vector<std::string>;

struct DbKey {
  uint32_t db = 0;
  std::string name;

  auto operator<=>(const DbKey&) const = default;
};

struct StreamCommand {
  OwnedCommand words;  // the first one is in lower case
  uint32_t db = 0;
  uint64_t offset = 0;  // of its end
};

class CommandStream {
 public:
  // The first byte has this offset, and `db` is selected there.
  CommandStream(uint64_t offset, uint32_t db);

  std::span<char> Prepare() { return parser_.Prepare(); }
  void Commit(size_t bytes);
  // Appends the next command, or a whole transaction. It leaves out what only steers the stream:
  // MULTI, EXEC, SELECT, PING, REPLCONF and notes. Returns false if it needs more bytes.
  Result<bool> Next(std::vector<StreamCommand>* commands);

  // Behind all bytes that have come in.
  uint64_t fed() const { return fed_; }
  // Behind all that Next has given, and the database that is selected there.
  uint64_t offset() const { return offset_; }
  uint32_t db() const { return db_; }

 private:
  RequestParser parser_;
  uint64_t fed_;
  uint64_t offset_;
  uint32_t db_;
  uint32_t selected_;  // differs from db_ only inside a transaction
  bool in_transaction_ = false;
  std::vector<StreamCommand> transaction_;
};

}  // namespace cartwheel
