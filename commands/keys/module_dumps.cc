#include "commands/keys/module_dumps.h"

#include <algorithm>
#include <utility>

#include "commands/bloom/filter.h"
#include "commands/json/whole.h"
#include "commands/strings/large_strings.h"

namespace cartwheel {

void WriteModuleOf(Collection* elements, WorkMeter* meter, SpendWork spend, DumpWriter* out) {
  std::string text;
  std::optional<BloomFilter> filter;
  const auto write = [&](uint64_t offset, uint64_t bytes) {
    ForEachPiece(meter, bytes, [&](uint64_t begin, uint64_t count) {
      out->Raw(filter ? filter->Read(offset + begin, count) : text.substr(begin, count));
      spend(WorkToDump(count));
    });
  };
  if (elements->kind() == ElementKind::kBloom) {
    return WriteBloomValue(filter.emplace(elements).Chain(), write, out);
  }
  AppendWholeJson(elements, meter, &text);
  WriteJsonValue(text.size(), write, out);
}

void DumpModule(Execution& x, Collection* elements) {
  DumpWriter out(kDumpedModule, x.meter());
  if (elements->kind() == ElementKind::kBloom) {
    // A dump also has the blocks that are not stored.
    const BloomChain chain = BloomFilter(elements).Chain();
    if (chain.Bytes() > x.settings().max_key_bytes) {
      return x.Error("ERR the dump would be past object-max-bytes: use BF.SCANDUMP");
    }
    if (!x.AffordsToShow(chain.Bytes())) return;
    out.Reserve(chain.Bytes() + 2 * EncodeBloomHead(chain).size());
  }
  const auto is_metered = [](uint64_t) {};
  WriteModuleOf(elements, x.meter(), is_metered, &out);
  ReplyString(x, out.Finish());
}

bool PrepareModule(Execution& x, ModuleValue* value) {
  if (!value->foreign.empty()) {
    x.Error("ERR Bad data format: Cartwheel cannot hold " + value->foreign);
    return false;
  }
  if (!x.Affords(BloomFilter::WorkToLoad(value->bytes.size()))) return false;
  if (value->type == DumpedType::kBloom) {
    return x.HasRoomFor(BloomFilter::StoredBytes(value->chain.Bytes()));
  }
  auto text = CompactJson(value->bytes, x.meter());
  if (!text) {
    x.Error(text.error());
    return false;
  }
  value->bytes = *std::move(text);
  return x.HasRoomFor(value->bytes.size());
}

Collection& RestoreModule(Execution& x, const ModuleValue& value) {
  const bool is_json = value.type == DumpedType::kJson;
  Collection& elements = x.Renew(x.Key(1), is_json ? ElementKind::kJson : ElementKind::kBloom);
  if (is_json) {
    PutWholeJson(value.bytes, &elements);
  } else {
    BloomFilter filter(&elements, x.settings().site);
    filter.Create(value.chain);
    filter.Load(value.offset, value.bytes);
  }
  return elements;
}

// Clients may have added items since the first part, and so further layers.
bool RestoreBloomPart(Execution& x, const ModuleValue& value) {
  BloomFilter filter(&x.Open(x.Key(1), ElementKind::kBloom), x.settings().site);
  if (!filter.exists()) return false;
  std::vector<BloomChain::Layer> layers = filter.Chain().layers;
  layers.resize(value.chain.layers.size());
  constexpr auto kShape = &BloomChain::Layer::shape;
  if (!std::ranges::equal(layers, value.chain.layers, {}, kShape, kShape)) return false;
  filter.Load(value.offset, value.bytes);
  return true;
}

}  // namespace cartwheel
