#include "cluster/ring/resolvers.h"

#include <fmt/format.h>

#include "commands/scripting/function_library.h"

namespace cartwheel {

// Of two prefixes of a key, the longer one comes later.
const ConflictResolver* FindResolver(const Resolvers& resolvers, const KeyName& key) {
  const ConflictResolver* found = nullptr;
  for (const auto& [place, resolver] : resolvers) {
    if (place.first == key.db && key.bytes.starts_with(place.second)) found = &resolver;
  }
  return found;
}

Result<void> CheckBounds(const Resolvers& resolvers) {
  const auto refuse = [](std::string_view what, size_t most, std::string_view unit) {
    return Error(ErrorCode::kInvalid, fmt::format("ERR {} may have {} {}", what, most, unit));
  };
  if (resolvers.size() > kMostResolvers) return refuse("a ring", kMostResolvers, "resolvers");
  size_t bytes = 0;
  for (const auto& [place, resolver] : resolvers) {
    if (place.second.size() > kMostResolverPrefixBytes)
      return refuse("a resolver's prefix", kMostResolverPrefixBytes, "bytes");
    if (resolver.function.size() > kMostResolverPrefixBytes)
      return refuse("a resolver's name", kMostResolverPrefixBytes, "bytes");
    if (resolver.library.size() > kMostResolverLibraryBytes)
      return refuse("a resolver's library", kMostResolverLibraryBytes, "bytes");
    bytes += resolver.library.size();
  }
  if (bytes <= kMostResolverBytes) return {};
  return refuse("the libraries of all resolvers together", kMostResolverBytes, "bytes");
}

void EncodeResolver(const Resolvers::value_type& one, std::string* out) {
  const auto& [place, resolver] = one;
  PutVarint(out, place.first);
  PutBytes(out, place.second);
  PutBytes(out, resolver.function);
  PutBytes(out, resolver.library);
}

bool DecodeResolvers(Reader* in, Resolvers* resolvers) {
  while (!in->done() && resolvers->size() <= kMostResolvers) {
    const uint64_t db = in->Varint();
    Resolvers::key_type place(static_cast<uint32_t>(db), in->Bytes());
    ConflictResolver resolver{std::string(in->Bytes()), std::string(in->Bytes())};
    if (!in->ok() || db >= kSelectableDatabases || !IsFunctionName(resolver.function)) return false;
    if (!resolvers->empty() && place <= resolvers->rbegin()->first) return false;
    resolvers->emplace(std::move(place), std::move(resolver));
  }
  return CheckBounds(*resolvers).has_value();
}

}  // namespace cartwheel
