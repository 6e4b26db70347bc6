// Feeds arbitrary bytes to the reader of dumps, which clients RESTORE. It tries them unchanged, and
// with a valid trailer. An accepted value must stay within its size limit. Writing it and reading
// it again must work.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/check.h"
#include "base/coding.h"
#include "values/rdb/crc64.h"
#include "values/rdb/dump_writer.h"
#include "values/rdb/dumped_value.h"

using namespace cartwheel;

namespace {

using Type = DumpedValue::Type;

constexpr uint64_t kMostBytes = 1 << 16;

std::string WithItsEnd(std::string_view value) {
  std::string dump(value);
  dump.push_back(static_cast<char>(kDumpVersion));
  dump.push_back(0);
  PutFixed64(&dump, Crc64(dump));
  return dump;
}

std::string Write(DumpedValue* value) {
  constexpr uint8_t kTypes[] = {kDumpedString, kDumpedList,      kDumpedSet,
                                kDumpedHash,   kDumpedSortedSet, kDumpedStream};
  DumpWriter out(kTypes[static_cast<size_t>(value->type())]);
  if (value->type() == Type::kString) {
    CHECK(value->text().size() <= kMostBytes);
    out.String(value->text());
    return out.Finish();
  }
  if (value->type() == Type::kStream) {
    WriteStream(value->stream(), &out);
    return out.Finish();
  }
  uint64_t count = 0;
  uint64_t bytes = 0;
  value->ForEach([&](const DumpedValue::Element& element) {
    ++count;
    bytes += element.name.size() + element.value.size();
  });
  CHECK(count > 0 && bytes <= kMostBytes);
  out.Count(count);
  value->ForEach([&](const DumpedValue::Element& element) {
    out.String(element.name);
    if (value->type() == Type::kHash) out.String(element.value);
    if (value->type() == Type::kSortedSet) out.Score(element.score);
  });
  return out.Finish();
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  if (auto value = DumpedValue::Read(input, kMostBytes); value && !IsOfModule(value->type()))
    Write(&*value);
  const std::string dump = WithItsEnd(input);
  auto value = DumpedValue::Read(dump, kMostBytes);
  if (!value || IsOfModule(value->type())) return 0;  // module_fuzz.cc checks those
  const std::string written = Write(&*value);
  auto again = DumpedValue::Read(written, kMostBytes);
  CHECK(again.has_value() && again->type() == value->type() && Write(&*again) == written);
  return 0;
}
