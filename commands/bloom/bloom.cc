// The BF commands. Their replies and errors are RedisBloom's, because clients recognize them.
#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <vector>

#include "base/text.h"
#include "commands/bloom/filter.h"
#include "commands/execution.h"
#include "commands/programs.h"
#include "values/float_text.h"

namespace cartwheel {
namespace {

constexpr std::string_view kNoFilter = "ERR not found";
constexpr std::string_view kBadChunk = "ERR received bad data";
constexpr uint64_t kMostChunkBytes = 1 << 20;

void RefuseBloomArity(Execution& x) {
  x.Error(fmt::format("ERR wrong number of arguments for '{}' command", x.name()));
}

BloomFilter OpenFilter(Execution& x) {
  return BloomFilter(&x.Open(x.Key(1), ElementKind::kBloom), x.settings().site);
}

// The arguments for a new filter. Each setter returns whether its number is in range.
struct FilterOptions {
  explicit FilterOptions(const ProgramSettings& settings)
      : error(settings.values.bf_error_rate),
        capacity(settings.values.bf_initial_size),
        expansion(settings.values.bf_expansion_factor),
        scales(expansion != 0) {}

  bool SetError(double rate) {
    error = std::min(rate, kMostBloomError);
    return rate > 0 && rate < 1;
  }
  bool SetCapacity(int64_t items) {
    capacity = static_cast<uint64_t>(items);
    return items >= 1 && items <= kMostBloomCapacity;
  }
  bool SetExpansion(int64_t factor) {
    expansion = static_cast<uint64_t>(factor);
    return factor >= 0 && factor <= kMostBloomExpansion;
  }

  double error;
  uint64_t capacity;
  uint64_t expansion;
  bool scales;
  bool creates = true;
};

// If this returns nothing, the program must return.
std::optional<BloomChain> NewChain(Execution& x, const FilterOptions& options) {
  const bool scales = options.scales && options.expansion != 0;
  const auto shape = BloomShape::For(options.capacity, scales ? options.error / 2 : options.error);
  if (!shape) {
    x.Error(
        "ERR could not create filter: it would be past 512 MB; lower the capacity, or raise the "
        "error rate");
    return std::nullopt;
  }
  if (!x.HasRoomFor(BloomFilter::StoredBytes(shape->bytes))) return std::nullopt;
  return BloomChain{scales, options.expansion, {{*shape}}};
}

// Hashes an item. The bytes count as work.
BloomHash HashItem(Execution& x, std::string_view item) {
  x.meter()->Spend(item.size());
  return BloomHash(item);
}

// A look-up leaves most layers after two bits, and an add writes each of its bits.
bool AffordsItems(Execution& x, std::span<const std::string_view> items, const BloomChain& chain) {
  const uint64_t each = 2 * chain.layers.size() * kReadElementWork +
                        chain.layers.back().shape.hashes() * kReadElementWork;
  uint64_t work = 0;
  for (const std::string_view item : items) work += each + item.size();
  return x.Affords(work);
}

// BF.RESERVE key error capacity [EXPANSION factor] [NONSCALING]. It ignores other words.
void BfReserve(Execution& x) {
  if (x.word_count() > 7) return RefuseBloomArity(x);
  FilterOptions options(x.settings());
  const auto error = ParseDouble(x.word(2));
  if (!error) return x.Error("ERR bad error rate");
  if (!options.SetError(*error)) {
    return x.Error("ERR error rate must be in the range (0.000000, 1.000000)");
  }
  const auto capacity = ParseInteger(x.word(3));
  if (!capacity) return x.Error("ERR bad capacity");
  if (!options.SetCapacity(*capacity)) {
    return x.Error("ERR capacity must be in the range [1, 1073741824]");
  }
  std::optional<int64_t> expansion;
  for (size_t at = 4; at < x.word_count(); ++at) {
    if (EqualsIgnoreCase(x.word(at), "NONSCALING")) options.scales = false;
    if (!EqualsIgnoreCase(x.word(at), "EXPANSION")) continue;
    if (++at == x.word_count()) return x.Error("ERR no expansion");
    expansion = ParseInteger(x.word(at));
    if (!expansion) return x.Error("ERR bad expansion");
  }
  if (expansion.value_or(0) != 0 && !options.scales) {
    return x.Error("Nonscaling filters cannot expand");
  }
  if (expansion && !options.SetExpansion(*expansion)) {
    return x.Error("ERR expansion must be in the range [0, 32768]");
  }
  BloomFilter filter = OpenFilter(x);
  if (filter.exists()) return x.Error("ERR item exists");
  const auto chain = NewChain(x, options);
  if (!chain) return;
  filter.Create(*chain);
  x.Note(kNotifyModule, x.name(), x.Key(1));
  x.reply().Ok();
}

void ReplyAdded(Execution& x, BloomFilter::Added added) {
  switch (added) {
    case BloomFilter::Added::kFull: return x.Error(kFullBloomError);
    case BloomFilter::Added::kPastBound:
      return x.Error(
          "ERR problem inserting into filter: it would be past 512 MB, 1024 layers or the largest "
          "size of a key; add the item to another filter");
    default: return x.reply().Boolean(added == BloomFilter::Added::kNew);
  }
}

void AddToFilter(Execution& x, size_t first, const FilterOptions& options) {
  const auto items = x.words().subspan(first);
  BloomFilter filter = OpenFilter(x);
  if (!filter.exists() && !options.creates) return x.Error(kNoFilter);
  const auto chain = filter.exists() ? filter.Chain() : NewChain(x, options);
  if (!chain || !AffordsItems(x, items, *chain)) return;
  if (!filter.exists()) filter.Create(*chain);
  // A missing or refused key has a stand-in, whose work no meter counts. No client sees this reply.
  if (x.Peek(x.Key(1)) != KeyType::kBloom) return x.Error(kNoFilter);
  const uint64_t most = std::min(x.settings().max_key_bytes, x.settings().max_write_bytes);
  std::vector<BloomHash> hashes;
  hashes.reserve(items.size());
  for (const std::string_view item : items) hashes.push_back(HashItem(x, item));
  const std::vector<BloomFilter::Added> results = filter.Add(hashes, most);
  if (std::ranges::count(results, BloomFilter::Added::kNew) > 0) {
    x.Note(kNotifyModule, "bf.add", x.Key(1));
  }
  if (x.name() != "bf.add") x.reply().Array(results.size());
  for (const BloomFilter::Added added : results) ReplyAdded(x, added);
}

void BfAdd(Execution& x) { AddToFilter(x, 2, FilterOptions(x.settings())); }

void BfInsert(Execution& x) {
  FilterOptions options(x.settings());
  for (size_t at = 2; at + 1 < x.word_count(); ++at) {
    const auto is = [word = x.word(at)](const char* name) { return EqualsIgnoreCase(word, name); };
    const auto integer = [&] { return ParseInteger(x.word(++at)).value_or(-1); };
    if (is("ITEMS")) return AddToFilter(x, at + 1, options);
    if (is("NOCREATE")) {
      options.creates = false;
    } else if (is("NONSCALING")) {
      options.scales = false;
    } else if (is("ERROR")) {
      if (!options.SetError(ParseDouble(x.word(++at)).value_or(0)))
        return x.Error("Bad error rate");
    } else if (is("CAPACITY")) {
      if (!options.SetCapacity(integer())) return x.Error("Bad capacity");
    } else if (is("EXPANSION")) {
      if (!options.SetExpansion(integer())) return x.Error("Bad expansion");
    } else {
      return x.Error("Unknown argument received");
    }
  }
  RefuseBloomArity(x);
}

// As in RedisBloom, a key of another type has no items.
void BfExists(Execution& x) {
  const auto items = x.words().subspan(2);
  const KeyType type = x.Peek(x.Key(1));
  std::optional<BloomFilter> filter;
  if (type == KeyType::kBloom || type == KeyType::kNone) filter.emplace(OpenFilter(x));
  if (filter && !filter->exists()) filter.reset();
  if (filter && !AffordsItems(x, items, filter->Chain())) return;
  if (x.name() != "bf.exists") x.reply().Array(items.size());
  for (const std::string_view item : items) {
    x.reply().Boolean(filter && filter->Contains(HashItem(x, item)));
  }
}

void BfCard(Execution& x) {
  const BloomFilter filter = OpenFilter(x);
  x.reply().Integer(filter.exists() ? static_cast<int64_t>(filter.Chain().Items()) : 0);
}

void BfInfo(Execution& x) {
  // RedisBloom's size includes these.
  constexpr uint64_t kChainHeadBytes = 32;
  constexpr uint64_t kLayerHeadBytes = 64;
  if (x.word_count() > 3) return RefuseBloomArity(x);
  const BloomFilter filter = OpenFilter(x);
  if (!filter.exists()) return x.Error(kNoFilter);
  const BloomChain chain = filter.Chain();
  struct Fact {
    std::string_view option;
    std::string_view title;
    std::optional<uint64_t> value;
  };
  std::vector<Fact> facts = {
      {"CAPACITY", "Capacity", filter.Capacity()},
      {"SIZE", "Size", kChainHeadBytes + kLayerHeadBytes * chain.layers.size() + chain.Bytes()},
      {"FILTERS", "Number of filters", chain.layers.size()},
      {"ITEMS", "Number of items inserted", chain.Items()},
      {"EXPANSION", "Expansion rate", chain.scales ? std::optional(chain.expansion) : std::nullopt},
  };
  if (x.word_count() == 3) {
    std::erase_if(facts,
                  [&](const Fact& fact) { return !EqualsIgnoreCase(x.word(2), fact.option); });
  }
  if (facts.empty()) return x.Error("Invalid information value");
  ReplyWriter reply = x.reply();
  const bool has_titles = facts.size() > 1 || reply.version() == Resp::k3;
  has_titles ? reply.Map(facts.size()) : reply.Array(1);
  for (const Fact& fact : facts) {
    if (has_titles) reply.Simple(fact.title);
    fact.value ? reply.Integer(static_cast<int64_t>(*fact.value)) : reply.Null();
  }
}

// How many bytes of its layer lie at or behind an offset. 0 if the offset is past the chain.
uint64_t RestOfLayer(const BloomChain& chain, uint64_t offset) {
  for (const BloomChain::Layer& layer : chain.layers) {
    if (offset < layer.shape.bytes) return layer.shape.bytes - offset;
    offset -= layer.shape.bytes;
  }
  return 0;
}

// An iterator is 1 more than the offset at which its chunk ends. That of the head is 1.
void BfScanDump(Execution& x) {
  const BloomFilter filter = OpenFilter(x);
  if (!filter.exists()) return x.Error(kNoFilter);
  const auto iterator = ParseInteger(x.word(2));
  if (!iterator) return x.Error("Second argument must be numeric");
  const BloomChain chain = filter.Chain();
  const uint64_t offset = static_cast<uint64_t>(*iterator) - 1;
  const uint64_t count = std::min(RestOfLayer(chain, offset), kMostChunkBytes);
  const std::string chunk = *iterator == 0 ? EncodeBloomHead(chain) : filter.Read(offset, count);
  if (!x.AffordsToShow(chunk.size())) return;
  x.reply().Array(2);
  x.reply().Integer(chunk.empty() ? 0
                                  : std::max<int64_t>(*iterator, 1) + static_cast<int64_t>(count));
  x.reply().Bulk(chunk);
}

void BfLoadChunk(Execution& x) {
  const auto iterator = ParseInteger(x.word(2));
  if (!iterator) return x.Error("ERR Second argument must be numeric");
  const std::string_view chunk = x.word(3);
  if (!x.Affords(BloomFilter::WorkToLoad(chunk.size()))) return;
  BloomFilter filter = OpenFilter(x);
  if (filter.exists()) {
    if (*iterator <= 0 || *iterator < std::ssize(chunk)) return x.Error(kBadChunk);
    const uint64_t offset = static_cast<uint64_t>(*iterator) - 1 - chunk.size();
    const uint64_t rest = RestOfLayer(filter.Chain(), offset);
    if (rest == 0) return x.Error("ERR invalid offset - no link found");
    if (rest < chunk.size()) return x.Error("ERR invalid chunk - Too big for current filter");
    filter.Load(offset, chunk);
  } else {
    if (*iterator != 1) return x.Error(kNoFilter);
    const auto chain = DecodeBloomHead(chunk);
    if (!chain) return x.Error(kBadChunk);
    if (!x.HasRoomFor(BloomFilter::StoredBytes(chain->Bytes()))) return;
    filter.Create(*chain);
  }
  x.Note(kNotifyModule, x.name(), x.Key(1));
  x.reply().Ok();
}

constexpr std::string_view kBothFindItNew =
    "both sides of a network partition may count one item as new; all items stay";

constexpr CommandRow kBloomPrograms[] = {
    {"bf.add", 3, kValueWrite, OneKey(kChangesKey), BfAdd, "8.0.0",
     "Adds an item to a Bloom filter, and tells whether it is new.", "key item", kBothFindItNew},
    {"bf.card", 2, kFastRead, OneKey(kReadsKey), BfCard, "8.0.0",
     "How many items a Bloom filter has taken as new.", "key"},
    {"bf.exists", 3, kFastRead, OneKey(kReadsKey), BfExists, "8.0.0",
     "Whether a Bloom filter may have an item.", "key item"},
    {"bf.info", -2, kFastRead, OneKey(kReadsKey), BfInfo, "8.0.0",
     "The capacity, size and counts of a Bloom filter.",
     "key [field:(CAPACITY | SIZE | FILTERS | ITEMS | EXPANSION)]",
     "each site that writes has its own layers; SIZE is the size in Redis"},
    {"bf.insert", -4, kValueWrite, OneKey(kChangesKey), BfInsert, "8.0.0",
     "Adds items to a Bloom filter, with options for a new one.",
     "key [CAPACITY capacity:integer] [ERROR error:double] [EXPANSION expansion:integer] "
     "[NOCREATE] [NONSCALING] ITEMS item ...",
     kBothFindItNew},
    {"bf.loadchunk", 4, kValueWrite, OneKey(kChangesKey), BfLoadChunk, "8.0.0",
     "Writes a chunk of BF.SCANDUMP into a Bloom filter.", "key iterator:integer data",
     "it sets bits, and clears none"},
    {"bf.madd", -3, kValueWrite, OneKey(kChangesKey), BfAdd, "8.0.0",
     "Adds items to a Bloom filter, and tells which are new.", "key item ...", kBothFindItNew},
    {"bf.mexists", -3, kFastRead, OneKey(kReadsKey), BfExists, "8.0.0",
     "Whether a Bloom filter may have each of the items.", "key item ..."},
    {"bf.reserve", -4, kValueWrite, OneKey(kChangesKey), BfReserve, "8.0.0",
     "Makes an empty Bloom filter.",
     "key error-rate:double capacity:integer [EXPANSION expansion:integer] [NONSCALING]",
     "a filter grows to 512 MB and 1,024 layers at most"},
    {"bf.scandump", 3, kFastRead, OneKey(kReadsKey), BfScanDump, "8.0.0",
     "The next chunk of a Bloom filter, for BF.LOADCHUNK here or in Redis.",
     "key iterator:integer"},
};

}  // namespace

CommandFamily BloomPrograms() { return {"bf", kBloomPrograms}; }

}  // namespace cartwheel
