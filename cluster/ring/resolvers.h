// The ring's resolvers, as a part of its state. So every node of every site has them, and no flush
// or eviction reaches them.
//
//   resolvers := { db:varint prefix:bytes function:bytes library:bytes }    by database and prefix
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "base/coding.h"
#include "base/status.h"
#include "commands/siblings/resolver.h"
#include "storage/key.h"

namespace cartwheel {

// Each change of the ring sends and stores the whole state.
inline constexpr size_t kMostResolvers = 256;
inline constexpr size_t kMostResolverPrefixBytes = 1024;
inline constexpr size_t kMostResolverLibraryBytes = 64 << 10;
inline constexpr size_t kMostResolverBytes = 256 << 10;  // of all libraries

using Resolvers =
    std::map<std::pair<uint32_t, std::string>, ConflictResolver>;  // by database and prefix

// The one with the longest prefix, or nullptr.
const ConflictResolver* FindResolver(const Resolvers& resolvers, const KeyName& key);
// The error is a line for the client.
Result<void> CheckBounds(const Resolvers& resolvers);

void EncodeResolver(const Resolvers::value_type& one, std::string* out);
bool DecodeResolvers(Reader* in, Resolvers* resolvers);

}  // namespace cartwheel
