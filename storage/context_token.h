// Context tokens: a causal context as clients hold it. A token is a printable string (base64url, no
// padding) that the ring has signed for one key. Clients cannot make or change one. The empty
// string is the empty context.
#pragma once

#include <array>
#include <string>
#include <string_view>

#include "base/status.h"
#include "storage/causal_context.h"
#include "storage/position.h"

namespace cartwheel {

// The ring's secret. Only its members know it.
using ContextKey = std::array<char, 32>;

std::string EncodeToken(const ContextKey& secret, const Position& key,
                        const CausalContext& context);

// Returns kBadContext if this ring has not made the token for this key.
Result<CausalContext> DecodeToken(const ContextKey& secret, const Position& key,
                                  std::string_view token);

// The context in a token, without checking the signature. For tools that watch a ring from outside.
// No node may act on the result.
Result<CausalContext> ContextInToken(std::string_view token);

}  // namespace cartwheel
