#include "values/rdb/module_value.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "values/rdb/cbor.h"

namespace cartwheel {
namespace {

constexpr uint64_t kCborModule = ModuleId("ReJSON-RL", 4);
constexpr uint64_t kBloomPartModule = ModuleId("cartwheel", 0);
enum ModuleTag : uint8_t { kEndTag = 0, kUnsignedTag = 2, kDoubleTag = 4, kStringTag = 5 };

// Each Read method returns false for damaged bytes.
class ModuleReader {
 public:
  ModuleReader(DumpReader* in, uint64_t most_bytes, WorkMeter* meter)
      : in_(in), id_(in->Count()), most_bytes_(most_bytes), meter_(meter) {}

  std::optional<ModuleValue> Read() {
    if (!ReadFields() || (value_.foreign.empty() && !Meets(kEndTag)) || !ok()) return std::nullopt;
    return std::move(value_);
  }

 private:
  bool ok() const { return has_its_tags_ && in_->ok(); }
  bool Meets(ModuleTag tag) { return has_its_tags_ = has_its_tags_ && in_->Count() == tag; }
  uint64_t Unsigned() { return Meets(kUnsignedTag) ? in_->Count() : 0; }
  double Double() { return Meets(kDoubleTag) ? in_->Score() : 0; }
  std::string_view String() { return Meets(kStringTag) ? in_->String(&room_) : ""; }
  bool Refuse(std::string_view detail) {
    value_.foreign = DescribeModule(id_).append(detail);
    return true;
  }
  bool RefuseSize() { return Refuse(" that is too large"); }

  bool ReadFields() {
    switch (id_) {
      case kJsonModule: return ReadBytes();
      case kCborModule: return ReadCbor();
      case kBloomModule: return ReadBloom();
      case kBloomPartModule: return ReadBloomPart();
      default:
        const bool is_known = id_ >> 10 == kJsonModule >> 10 || id_ >> 10 == kBloomModule >> 10;
        return Refuse(is_known ? fmt::format(" in version {}", id_ & 1023) : "");
    }
  }

  bool ReadBytes() {
    const std::string_view bytes = String();
    if (bytes.size() > most_bytes_) return RefuseSize();
    AppendMetered(meter_, bytes, &value_.bytes);
    return true;
  }

  bool ReadCbor() {
    auto text = JsonOfCbor(String(), most_bytes_, meter_);
    if (!text) return Refuse(" in which " + text.error().message);
    value_.bytes = *std::move(text);
    return true;
  }

  bool ReadBloom() {
    value_.type = DumpedType::kBloom;
    BloomChain& chain = value_.chain;
    const uint64_t items = Unsigned();
    const uint64_t layers = Unsigned();
    const uint64_t options = Unsigned();
    chain = {options == kScalingBloom, Unsigned()};
    if (options != chain.options()) return Refuse(fmt::format(" with the options {}", options));
    if (layers > kMostLoadedBloomLayers) return RefuseSize();
    while (chain.layers.size() < layers) {
      if (!ReadLayer(&chain.layers.emplace_back())) return false;
      if (!value_.foreign.empty()) return true;
    }
    return chain.IsSound() && chain.Items() == items;
  }

  bool ReadLayer(BloomChain::Layer* layer) {
    BloomShape& shape = layer->shape;
    shape.capacity = Unsigned();
    shape.error = Double();
    const uint64_t hashes = Unsigned();
    shape.bits_per_item = Double();
    const uint64_t bits = Unsigned();
    if (Unsigned() != 0 || bits % 8 != 0) return Refuse(" with layers of an early release");
    shape.bytes = bits / 8;
    const uint64_t end = value_.bytes.size() + shape.bytes;
    if (shape.bytes > kMostBloomBytes || end > std::min(most_bytes_, kMostLoadedBloomBytes)) {
      return RefuseSize();
    }
    const std::string_view bytes = String();
    if (bytes.size() != shape.bytes) return false;
    AppendMetered(meter_, bytes, &value_.bytes);
    layer->count = Unsigned();
    return ok() && shape.IsSound() && shape.hashes() == hashes;
  }

  bool ReadBloomPart() {
    auto chain = DecodeBloomHead(String());
    if (!chain) return false;
    const uint64_t bytes = chain->Bytes();
    value_.type = DumpedType::kBloom;
    value_.chain = *std::move(chain);
    value_.offset = Unsigned();
    return ReadBytes() && value_.offset <= bytes && value_.bytes.size() <= bytes - value_.offset;
  }

  DumpReader* const in_;
  const uint64_t id_;
  const uint64_t most_bytes_;
  WorkMeter* const meter_;
  bool has_its_tags_ = true;
  std::string room_;
  ModuleValue value_;
};

DumpWriter& Tagged(ModuleTag tag, DumpWriter* out) {
  out->Count(tag);
  return *out;
}

}  // namespace

std::string DescribeModule(uint64_t id) {
  std::string name;
  for (int shift = 58; shift >= 10; shift -= 6) name.push_back(kModuleLetters[(id >> shift) & 63]);
  if (name == "vectorset") name += " (Redis's vector sets)";
  if (name == "bloomfltr") name += " (Valkey's Bloom filters, whose hash differs)";
  return "a value of the module " + name;
}

std::optional<ModuleValue> ReadModuleValue(DumpReader* in, uint64_t most_bytes, WorkMeter* meter) {
  return ModuleReader(in, most_bytes, meter).Read();
}

void WriteJsonValue(uint64_t bytes, WriteModuleBytes write, DumpWriter* out) {
  out->Count(kJsonModule);
  Tagged(kStringTag, out).Count(bytes);
  write(0, bytes);
  out->Count(kEndTag);
}

void WriteBloomValue(const BloomChain& chain, WriteModuleBytes write, DumpWriter* out) {
  const auto number = [out](uint64_t value) { Tagged(kUnsignedTag, out).Count(value); };
  out->Count(kBloomModule);
  number(chain.Items());
  number(chain.layers.size());
  number(chain.options());
  number(chain.expansion);
  uint64_t offset = 0;
  for (const auto& [shape, count] : chain.layers) {
    number(shape.capacity);
    Tagged(kDoubleTag, out).Score(shape.error);
    number(shape.hashes());
    Tagged(kDoubleTag, out).Score(shape.bits_per_item);
    number(8 * shape.bytes);
    number(0);
    Tagged(kStringTag, out).Count(shape.bytes);
    write(offset, shape.bytes);
    offset += shape.bytes;
    number(count);
  }
  out->Count(kEndTag);
}

void WriteBloomPart(const BloomChain& chain, uint64_t offset, std::string_view bytes,
                    DumpWriter* out) {
  out->Count(kBloomPartModule);
  Tagged(kStringTag, out).String(EncodeBloomHead(chain));
  Tagged(kUnsignedTag, out).Count(offset);
  Tagged(kStringTag, out).String(bytes);
  out->Count(kEndTag);
}

}  // namespace cartwheel
