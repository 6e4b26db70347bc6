#include "commands/strings/hyperloglog_union.h"

namespace cartwheel {
namespace {

constexpr std::string_view kNone = "WRONGTYPE Key is not a valid HyperLogLog string value.";
constexpr std::string_view kCorrupted = "INVALIDOBJ Corrupted HLL object detected";

}  // namespace

HyperLogLogRead AddVersions(const std::vector<Execution::Value>& versions, HyperLogLogUnion* into) {
  HyperLogLogRead read;
  for (const Execution::Value& version : versions) {
    const bool first = !read.newest;
    if (!IsHyperLogLog(version.bytes)) {
      if (first) return {version, false, kNone};
      continue;
    }
    HllRegisters raised = into->registers;
    if (!MergeRegisters(version.bytes, &raised)) {
      if (first) return {version, false, kCorrupted};
      continue;
    }
    into->registers = raised;
    into->dense = into->dense || IsDense(version.bytes);
    if (first) {
      read.newest = version;
    } else {
      read.several = true;
    }
  }
  return read;
}

}  // namespace cartwheel
