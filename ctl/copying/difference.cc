#include "ctl/copying/difference.h"

#include <fmt/format.h>

#include <bit>
#include <cstdlib>
#include <optional>
#include <string>

#include "base/hash.h"
#include "migration/json_sum.h"
#include "values/hyperloglog_coding.h"
#include "values/rdb/dumped_value.h"

namespace cartwheel::ctl {
namespace {

// For a deadline that came from PTTL.
constexpr int64_t kDeadlineSlackMs = 2000;

struct Digest {
  DumpedType type = DumpedType::kString;
  uint64_t sum = 0;
};

bool IsOverAt(int64_t deadline_ms, int64_t now_ms) {
  return deadline_ms != 0 && deadline_ms <= now_ms;
}

// Two servers may encode the same registers differently, and cache the count at other times.
uint64_t SumOfString(std::string_view text) {
  HllRegisters registers{};
  if (!IsHyperLogLog(text) || !MergeRegisters(text, &registers)) return Hash64(text);
  return Hash64({reinterpret_cast<const char*>(registers.data()), registers.size()}, 1);
}

uint64_t SumOfStream(const DumpedStream& stream) {
  uint64_t sum = Hash64(FormatStreamId(stream.last));
  for (const DumpedStream::Entry& entry : stream.entries) {
    sum = Hash64(entry.texts, Hash64(FormatStreamId(entry.id), sum));
  }
  uint64_t groups = 0;
  for (const DumpedStream::Group& group : stream.groups) {
    uint64_t one = Hash64(group.name, Hash64(FormatStreamId(group.last)));
    for (const DumpedStream::Pending& pending : group.pending) {
      one = Hash64(FormatStreamId(pending.id), one);
      one = Hash64(group.consumers[pending.consumer].name, one);
    }
    groups += one;
  }
  return sum + groups;
}

// Nothing if no element is live. Only a list's order counts.
std::optional<uint64_t> SumOfElements(const DumpedValue& value, int64_t now_ms) {
  std::optional<uint64_t> sum;
  value.ForEach([&](const DumpedElement& element) {
    if (IsOverAt(element.expires_at_ms, now_ms)) return;
    const uint64_t seed = std::bit_cast<uint64_t>(element.score + 0.0) +  // -0 becomes 0
                          static_cast<uint64_t>(element.expires_at_ms);
    sum = value.type() == DumpedType::kList
              ? Hash64(element.name, sum.value_or(0))
              : sum.value_or(0) + Hash64(element.value, Hash64(element.name, seed));
  });
  return sum;
}

// Two servers may round a logarithm differently, so the bits for each item do not count.
uint64_t SumOfBloom(const ModuleValue& filter) {
  uint64_t sum = Hash64(filter.bytes, filter.chain.scales ? filter.chain.expansion : 0);
  for (const auto& [shape, count] : filter.chain.layers) {
    sum = Hash64(fmt::format("{} {} {} {}", shape.capacity, shape.error, shape.bytes, count), sum);
  }
  return sum;
}

// Nothing if clients see no key.
Result<std::optional<Digest>> DigestOf(const DumpedKey& key, int64_t now_ms) {
  if (key.dump.empty() || IsOverAt(key.expires_at_ms, now_ms)) return std::nullopt;
  auto value = DumpedValue::Read(key.dump, UINT64_MAX);
  if (!value) return std::unexpected(value.error());
  const DumpedType type = value->type();
  if (IsOfModule(type)) {
    const ModuleValue& read = value->module_value();
    if (!read.foreign.empty()) return Error(ErrorCode::kInvalid, read.foreign);
    return Digest{type, type == DumpedType::kJson ? SumOfJson(read.bytes) : SumOfBloom(read)};
  }
  const std::optional<uint64_t> sum = type == DumpedType::kString   ? SumOfString(value->text())
                                      : type == DumpedType::kStream ? SumOfStream(value->stream())
                                                                    : SumOfElements(*value, now_ms);
  if (!sum) return std::nullopt;
  return Digest{type, *sum};
}

}  // namespace

std::string_view DifferenceOf(const DumpedKey& source, const DumpedKey& ring, int64_t now_ms) {
  const auto read_original = DigestOf(source, now_ms);
  const auto read_copy = DigestOf(ring, now_ms);
  if (!read_original || !read_copy) return "has a type that Cartwheel lacks";
  const std::optional<Digest>& original = *read_original;
  const std::optional<Digest>& copy = *read_copy;
  if (!original) return copy ? "is only in the ring" : "";
  if (!copy) return "is missing in the ring";
  if (original->type != copy->type) return "has another type";
  if (original->sum != copy->sum) return "has another value";
  const int64_t gap_ms = std::llabs(source.expires_at_ms - ring.expires_at_ms);
  return gap_ms > (source.is_exact ? 0 : kDeadlineSlackMs) ? "has another expiry" : "";
}

}  // namespace cartwheel::ctl
