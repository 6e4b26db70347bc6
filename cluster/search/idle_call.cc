#include "cluster/search/idle_call.h"

#include "base/coding.h"

namespace cartwheel::searching {
namespace {

constexpr std::string_view kIdleCallMark = "\xff\xff\x7e";

}  // namespace

std::string IdleCall::Encode() const {
  std::string out(kIdleCallMark);
  PutVarint(&out, index.db);
  PutBytes(&out, index.bytes);
  PutFixed64(&out, definition);
  PutVarint(&out, silent.size());
  for (const NodeId node : silent) PutFixed64(&out, node);
  return out;
}

std::optional<IdleCall> IdleCall::Decode(std::string_view bytes) {
  if (!bytes.starts_with(kIdleCallMark)) return std::nullopt;
  Reader in(bytes.substr(kIdleCallMark.size()));
  IdleCall call;
  call.index.db = static_cast<uint32_t>(in.Varint());
  call.index.bytes = in.Bytes();
  call.definition = in.Fixed64();
  for (uint64_t left = in.Varint(); left > 0 && in.ok(); --left)
    call.silent.push_back(in.Fixed64());
  return in.ok() ? std::optional(call) : std::nullopt;
}

std::string EncodeIdleReply(int64_t idle_us) {
  std::string out;
  PutVarint(&out, static_cast<uint64_t>(idle_us));
  return out;
}

int64_t DecodeIdleReply(std::string_view bytes) {
  Reader in(bytes);
  const uint64_t idle_us = in.Varint();
  return in.ok() && idle_us <= INT64_MAX ? static_cast<int64_t>(idle_us) : 0;
}

}  // namespace cartwheel::searching
