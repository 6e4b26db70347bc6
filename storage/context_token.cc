#include "storage/context_token.h"

#include <absl/strings/escaping.h>

#include "base/hash.h"
#include "storage/object.h"

namespace cartwheel {
namespace {

// token := base64url of { version:byte(2) signature:16 context }
// signature is the first half of HMAC-SHA256 over the key's position and the context.
constexpr char kVersion = 2;
constexpr size_t kSignatureBytes = 16;
constexpr size_t kTokenHeadBytes = 1 + kSignatureBytes;

std::string Sign(const ContextKey& secret, const Position& key, std::string_view context) {
  std::string bytes(kPositionBytes, '\0');
  EncodePosition(key, bytes.data());
  bytes += context;
  return HmacSha256({secret.data(), secret.size()}, bytes).substr(0, kSignatureBytes);
}

std::unexpected<Status> Bad() {
  return Error(ErrorCode::kBadContext,
               "this ring has not given out that context for this key: read the key again");
}

// Tokens of version 1 had a checksum of 8 bytes, which any client could compute.
bool IsUnsigned(std::string_view token) {
  constexpr size_t kUnsignedHeadBytes = 1 + 8;
  std::string bytes;
  return absl::WebSafeBase64Unescape({token.data(), token.size()}, &bytes) &&
         bytes.size() > kUnsignedHeadBytes && bytes[0] == 1;
}

// The bytes of a token with a valid spelling and head. Empty for other tokens.
std::string Unpack(std::string_view token) {
  std::string bytes;
  // The library also accepts padding, blanks and set bits past the end. We accept one spelling
  // only.
  // Debian's absl::string_view is not std::string_view.
  const bool spelled = absl::WebSafeBase64Unescape({token.data(), token.size()}, &bytes) &&
                       absl::WebSafeBase64Escape({bytes.data(), bytes.size()}) == token;
  if (!spelled || bytes.size() <= kTokenHeadBytes || bytes[0] != kVersion) bytes.clear();
  return bytes;
}

Result<CausalContext> ContextIn(const std::string& bytes) {
  auto context = DecodeContext(std::string_view(bytes).substr(kTokenHeadBytes));
  if (!context || context->empty()) return Bad();
  return context;
}

}  // namespace

std::string EncodeToken(const ContextKey& secret, const Position& key,
                        const CausalContext& context) {
  if (context.empty()) return {};
  std::string encoded;
  EncodeContext(context, &encoded);
  const std::string bytes = kVersion + Sign(secret, key, encoded) + encoded;
  return absl::WebSafeBase64Escape({bytes.data(), bytes.size()});
}

Result<CausalContext> DecodeToken(const ContextKey& secret, const Position& key,
                                  std::string_view token) {
  if (token.empty()) return CausalContext();
  const std::string bytes = Unpack(token);
  if (bytes.empty() && IsUnsigned(token)) {
    return Error(
        ErrorCode::kBadContext,
        "that context is from an earlier release, and has no signature: read the key again");
  }
  if (bytes.empty()) return Bad();
  const std::string_view signature = std::string_view(bytes).substr(1, kSignatureBytes);
  const std::string_view context = std::string_view(bytes).substr(kTokenHeadBytes);
  if (!SameBytes(signature, Sign(secret, key, context))) return Bad();
  return ContextIn(bytes);
}

Result<CausalContext> ContextInToken(std::string_view token) {
  if (token.empty()) return CausalContext();
  const std::string bytes = Unpack(token);
  if (bytes.empty()) return Bad();
  return ContextIn(bytes);
}

}  // namespace cartwheel
