#include "migration/backup_resolvers.h"

#include <fmt/format.h>

#include "base/coding.h"

namespace cartwheel {

Result<LoadCommand> ResolverCommand(const RdbEntry& entry, const LoadOptions& options) {
  Reader in(entry.text);
  const uint64_t db = in.Varint();
  LoadCommand command{
      LoadCommand::Role::kResolver, static_cast<uint32_t>(db), {"DYN.RESOLVER", "RESTORE"}};
  // The prefix, the function and the library.
  for (int word = 0; word < 3; ++word) command.words.emplace_back(in.Bytes());
  if (options.replace) command.words.emplace_back("REPLACE");
  if (in.ok() && in.done() && db <= INT32_MAX) return command;
  return Error(ErrorCode::kCorrupt,
               fmt::format("the resolver at offset {} is damaged", entry.place.offset));
}

}  // namespace cartwheel
