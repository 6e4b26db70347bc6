// Feeds arbitrary bytes to the decoders of the first release, unchanged and with a valid checksum.
// Today's decoder must take every object that the old one gives.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/check.h"
#include "legacy/first_dump.h"
#include "legacy/first_record.h"
#include "tests/unit/legacy/first_writer.h"

using namespace cartwheel;

namespace {

void TryDump(std::string_view dump) {
  constexpr uint64_t kMost = 100;
  if (!legacy::IsFirstDump(dump)) return;
  const auto values = legacy::ReadFirstDump(dump, kMost);
  if (!values) return;
  CHECK(!values->empty() && values->size() <= kMost);
  const std::string again = legacy::FirstDumpOf({values->begin(), values->end()});
  CHECK(legacy::ReadFirstDump(again, kMost) == *values);
}

void TryRecord(std::string_view image) {
  const auto record = legacy::ReadFirstRecord(image);
  if (!record) return;
  std::string encoded;
  EncodeObject(record->object, &encoded);
  CHECK(DecodeObject(encoded) == record->object);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string input(reinterpret_cast<const char*>(data), size);
  TryDump(input);
  TryDump(legacy::SealedDump(input));
  TryRecord(input);
  TryRecord(legacy::SealedRecord(input));
  return 0;
}
