// Feeds arbitrary bytes to the readers of CBOR, of the values of modules, and of BF.LOADCHUNK's
// heads. An accepted filter must give back the bytes that it has loaded, and find a new item.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/check.h"
#include "commands/bloom/filter.h"
#include "migration/json_sum.h"
#include "values/rdb/cbor.h"
#include "values/rdb/module_value.h"

using namespace cartwheel;

namespace {

constexpr uint64_t kMostBytes = 1 << 16;

void CheckFilter(const BloomChain& chain, uint64_t offset, std::string_view bytes) {
  Object object;
  Events events{.next = {{1, 1}, 1}, .time = 1};
  Collection elements(ElementKind::kBloom, {}, &object, &events);
  BloomFilter(&elements).Create(chain);
  BloomFilter filter(&elements);
  filter.Load(offset, bytes);
  CHECK(EncodeBloomHead(filter.Chain()) == EncodeBloomHead(chain));
  CHECK(filter.Read(offset, bytes.size()) == bytes);
  const BloomHash hash("item");
  CHECK(filter.Add({&hash, 1}, UINT64_MAX)[0] != BloomFilter::Added::kNew || filter.Contains(hash));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  SumOfJson(input);
  if (const auto text = JsonOfCbor(input, kMostBytes, nullptr)) {
    CHECK(text->size() <= kMostBytes && SumOfJson(*text) == SumOfJson(" " + *text));
  }
  if (const auto chain = DecodeBloomHead(input)) {
    CheckFilter(*chain, chain->Bytes() / 2, input.substr(0, chain->Bytes() / 2));
  }
  DumpReader in(input, kMostBytes);
  const auto value = ReadModuleValue(&in, kMostBytes);
  if (!value || !value->foreign.empty()) return 0;
  CHECK(value->bytes.size() <= kMostBytes);
  if (value->type == DumpedType::kBloom) CheckFilter(value->chain, value->offset, value->bytes);
  return 0;
}
