#include "legacy/first_dump.h"

#include "base/check.h"
#include "base/coding.h"
#include "base/hash.h"

namespace cartwheel::legacy {
namespace {

constexpr char kFirstDumpFormat = 1;
constexpr uint64_t kFirstDumpSeed = 0xd0;
constexpr size_t kFirstDumpTailBytes = 1 + sizeof(uint64_t);

}  // namespace

bool IsFirstDump(std::string_view dump) {
  if (dump.size() <= kFirstDumpTailBytes) return false;
  const std::string_view covered = dump.substr(0, dump.size() - sizeof(uint64_t));
  return covered.back() == kFirstDumpFormat &&
         GetFixed64(dump.data() + covered.size()) == Hash64(covered, kFirstDumpSeed);
}

Result<std::vector<std::string_view>> ReadFirstDump(std::string_view dump, uint64_t most) {
  CHECK(dump.size() > kFirstDumpTailBytes);
  Reader in(dump.substr(0, dump.size() - kFirstDumpTailBytes));
  const uint64_t count = in.Varint();
  if (count > most) {
    return Error(ErrorCode::kTooMany, "the dump has more versions than siblings-max");
  }
  std::vector<std::string_view> values;
  while (in.ok() && values.size() < count) {
    in.Varint();  // the expiry
    values.push_back(in.Bytes());
  }
  if (count == 0 || !in.done()) return Error(ErrorCode::kInvalid, "malformed dump");
  return values;
}

}  // namespace cartwheel::legacy
