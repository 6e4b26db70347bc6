// Walks over all keys of a database, by the caller's connection. No I/O of its own.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/status.h"
#include "migration/command_stream.h"
#include "migration/held_deadline.h"
#include "protocol/reply_parser.h"

namespace cartwheel {

// Sends all commands to one database, and returns their replies. Some of those may be errors.
using RunCommands = std::function<Result<std::vector<Reply>>(const std::vector<OwnedCommand>&)>;
using KeyPage = std::vector<std::string>;

// Calls `visit` with each page of a SCAN.
Result<void> ScanKeys(const RunCommands& run,
                      const std::function<Result<void>(const KeyPage&)>& visit);

// Gives the keys and fields of a database of the ring their true deadlines back. It may run twice,
// and clients may write meanwhile. `on_page` gets the number of keys in each page.
Result<void> ReleaseDeadlines(const RunCommands& run, uint32_t db, HeldKinds held,
                              const std::function<void(size_t keys)>& on_page);

}  // namespace cartwheel
