// ModuleValue: a JSON document or a Bloom filter in the form of its Redis module, RDB type 7. Pure
// functions.
//
// Grammar. Each field has a tag before it, and a 0 ends them (values/rdb/foreign_data.h):
//   value := "ReJSON-RL" 3   text:string
//          | "ReJSON-RL" 4   cbor:string                                     we only read it
//          | "MBbloom--" 4   count layers options expansion { layer }
//          | "cartwheel" 0   head:string offset bytes:string                 a part of a filter
//   layer := capacity error:double hashes bits_per_item:double bits 0 bytes:string count
// Only a load sends parts. values/bloom.h describes their head and offset.
#pragma once

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "values/bloom.h"
#include "values/rdb/stored_form.h"

namespace cartwheel {

inline constexpr uint8_t kDumpedModule = 7;

// An id is nine letters of six bits each, and ten bits for a version.
inline constexpr std::string_view kModuleLetters =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
constexpr uint64_t ModuleId(std::string_view name, uint64_t version) {
  uint64_t id = 0;
  for (const char letter : name) id = id << 6 | kModuleLetters.find(letter);
  return id << 10 | version;
}
inline constexpr uint64_t kJsonModule = ModuleId("ReJSON-RL", 3);
inline constexpr uint64_t kBloomModule = ModuleId("MBbloom--", 4);
// "a value of the module ReJSON-RL"
std::string DescribeModule(uint64_t id);

constexpr bool IsOfModule(DumpedType type) {
  return type == DumpedType::kJson || type == DumpedType::kBloom;
}

struct ModuleValue {
  DumpedType type = DumpedType::kJson;
  std::string bytes;  // a document's unchecked text, or a filter's bytes from `offset` on
  BloomChain chain;   // of a filter: it is sound, and has room for the bytes
  uint64_t offset = 0;
  // If Cartwheel cannot hold the value, this names it. The other members then mean nothing.
  std::string foreign;
};

// Reads from the module's id on. Returns nothing if the bytes are damaged. In a foreign value it
// stops before a tag. A value of more than `most_bytes` is foreign.
std::optional<ModuleValue> ReadModuleValue(DumpReader* in, uint64_t most_bytes,
                                           WorkMeter* meter = nullptr);

// Writes this range of the value's bytes with DumpWriter::Raw.
using WriteModuleBytes = absl::FunctionRef<void(uint64_t offset, uint64_t count)>;
void WriteJsonValue(uint64_t bytes, WriteModuleBytes write, DumpWriter* out);
void WriteBloomValue(const BloomChain& chain, WriteModuleBytes write, DumpWriter* out);
void WriteBloomPart(const BloomChain& chain, uint64_t offset, std::string_view bytes,
                    DumpWriter* out);

}  // namespace cartwheel
