#include "commands/json/document/stored.h"

#include <algorithm>
#include <cstring>
#include <optional>
#include <vector>

#include "base/coding.h"
#include "commands/json/text/scan.h"

namespace cartwheel {
namespace {

constexpr char kHasTextId = 1;
constexpr size_t kLeastSpanBytes = 4096;

struct JsonSpan {
  uint32_t offset;
  uint32_t bytes;
  uint32_t children;
};

std::vector<JsonSpan> ListSpans(std::string_view json, WorkMeter* meter) {
  std::vector<JsonSpan> spans;
  if (json.size() < kLeastSpanBytes) return spans;
  std::vector<size_t> open;
  for (size_t at = 0; at < json.size(); ++at) {
    Spend(meter, kJsonByteWork);
    const char byte = json[at];
    if (byte == '"') {
      at = EndOfJsonString(json, at) - 1;
    } else if (byte == '[' || byte == '{') {
      open.push_back(spans.size());
      spans.push_back({static_cast<uint32_t>(at), 0, 1});
    } else if (byte == ',') {
      ++spans[open.back()].children;
    } else if (byte == ']' || byte == '}') {
      JsonSpan& span = spans[open.back()];
      span.bytes = static_cast<uint32_t>(at + 1 - span.offset);
      if (span.bytes < kLeastSpanBytes) spans.resize(open.back());
      open.pop_back();
      if (open.empty()) break;
    }
  }
  return spans;
}

std::optional<JsonSpan> FindSpan(std::string_view spans, uint32_t offset) {
  for (size_t low = 0, high = spans.size() / sizeof(JsonSpan); low < high;) {
    const size_t middle = (low + high) / 2;
    JsonSpan span;
    std::memcpy(&span, spans.data() + middle * sizeof(span), sizeof(span));
    if (span.offset == offset) return span;
    if (span.offset < offset) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  return std::nullopt;
}

}  // namespace

std::string JsonName(uint64_t id, uint32_t offset, JsonTag tag, std::string_view rest) {
  std::string name;
  PutFixed64(&name, __builtin_bswap64(id));
  PutFixed32(&name, __builtin_bswap32(offset));
  name.push_back(static_cast<char>(tag));
  name.append(rest);
  return name;
}

std::string EncodeJsonIndex(uint32_t index) {
  std::string bytes;
  PutFixed32(&bytes, __builtin_bswap32(index));
  return bytes;
}

uint32_t DecodeJsonIndex(std::string_view bytes, size_t at) {
  if (bytes.size() < at + sizeof(uint32_t)) return UINT32_MAX;
  return __builtin_bswap32(GetFixed32(bytes.data() + at));
}

std::string EncodeJsonContainer(uint64_t id, std::string_view json, WorkMeter* meter) {
  constexpr size_t kMostHeadBytes = 16;
  const std::vector<JsonSpan> spans = ListSpans(json, meter);
  const size_t span_bytes = spans.size() * sizeof(JsonSpan);
  std::string value;
  value.reserve(kMostHeadBytes + span_bytes + json.size());
  value.push_back(kHasTextId);
  PutFixed64(&value, id);
  PutBytes(&value, {reinterpret_cast<const char*>(spans.data()), span_bytes});
  AppendMetered(meter, json, &value);
  return value;
}

JsonPart DecodeJsonValue(std::string_view value) {
  if (value.empty() || IsJsonContainer(value)) return {"null"};
  if (value.front() != kHasTextId) return {value};
  Reader in(value.substr(1));
  const uint64_t id = in.Fixed64();
  const std::string_view spans = in.Bytes();
  if (!in.ok() || !IsJsonContainer(in.rest())) return {"null"};
  return {in.rest(), spans, id, 0, false};
}

bool OwnChildren::Next() {
  const std::string_view json = container_.json;
  if (at_ + 1 >= json.size()) return false;
  size_t begin = at_;
  if (json.front() == '{') {
    const size_t colon = EndOfJsonString(json, at_);
    name_ = InsideQuotes(json.substr(at_, colon - at_));
    begin = std::min(colon + 1, json.size());
  }
  const std::string_view rest = json.substr(begin);
  child_.offset = container_.offset + static_cast<uint32_t>(begin);
  const bool may_have_span = rest.size() >= kLeastSpanBytes && IsJsonContainer(rest);
  const auto span = may_have_span ? FindSpan(child_.spans, child_.offset) : std::nullopt;
  child_.json = rest.substr(0, span ? span->bytes : EndOfJsonValue(rest, 0));
  budget_->Spend(kCompareWork + kJsonByteWork * (begin - at_ + (span ? 0 : child_.json.size())));
  at_ = begin + child_.json.size() + 1;
  ++passed_;
  return true;
}

uint32_t OwnChildren::Count() {
  if (const auto span = FindSpan(container_.spans, container_.offset))
    return std::min(span->children, static_cast<uint32_t>(container_.json.size()));
  while (Next()) {
  }
  return passed_;
}

}  // namespace cartwheel
