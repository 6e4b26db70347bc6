#include "cluster/strict/copy/ledger.h"

#include <algorithm>
#include <utility>

namespace cartwheel::strict {
namespace {

constexpr uint8_t kMayLagBit = 0x80;
constexpr uint8_t kWipedBit = 0x40;

}  // namespace

LaneMarks& Progress::LaneOf(NodeId node) {
  const auto found = std::ranges::find(lanes, node, &std::pair<NodeId, LaneMarks>::first);
  return found != lanes.end() ? found->second : lanes.emplace_back(node, LaneMarks()).second;
}

void Progress::Encode(Writer* out) const {
  out->Varint(static_cast<uint64_t>(time_ms));
  out->Varint(flushed);
  out->Byte(static_cast<uint8_t>(chore) | (may_lag ? kMayLagBit : 0) |
            (wiped != 0 ? kWipedBit : 0));
  if (wiped != 0) out->Varint(wiped);
  out->Varint(lanes.size());
  for (const auto& [node, marks] : lanes) {
    out->Fixed64(node);
    out->Fixed64(marks.run);
    out->Varint(marks.call);
    out->Varint(marks.receipt);
    out->Varint(marks.settled);
  }
}

void Progress::Decode(Reader* in) {
  constexpr uint64_t kLatestMs = uint64_t{1} << 46;
  const uint64_t time = in->Varint();
  time_ms = static_cast<int64_t>(time);
  flushed = in->Varint();
  const uint8_t bits = in->Byte();
  chore = static_cast<Chore>(bits & ~(kMayLagBit | kWipedBit));
  wiped = (bits & kWipedBit) != 0 ? in->Varint() : 0;
  may_lag = (bits & kMayLagBit) != 0;
  if (chore > Chore::kWipe || time > kLatestMs || std::max(flushed, wiped) >> 16 > kLatestMs)
    in->Fail();
  lanes.clear();
  for (uint64_t count = in->Varint(); count > 0 && in->ok(); --count) {
    const NodeId node = in->Fixed64();
    lanes.emplace_back(node, LaneMarks{in->Fixed64(), in->Varint(), in->Varint(), in->Varint()});
  }
}

bool Receipt::IsNeeded(const Progress& progress) const {
  return std::ranges::any_of(progress.lanes, [this](const auto& lane) {
    return lane.first == node && lane.second.run == run && lane.second.settled <= number;
  });
}

void Receipt::Encode(Writer* out) const {
  out->Fixed64(node);
  out->Fixed64(run);
  out->Varint(number);
  out->Bytes(replies);
  out->Bytes(put_backs);
}

Receipt Receipt::Decode(Reader* in) {
  return {in->Fixed64(), in->Fixed64(), in->Varint(), in->Bytes(), in->Bytes()};
}

void Ledger::Encode(std::string* bytes) const {
  Writer out(bytes);
  progress.Encode(&out);
  out.Varint(receipts.size());
  for (const Receipt& receipt : receipts) receipt.Encode(&out);
}

bool Ledger::Decode(Reader* in) {
  progress.Decode(in);
  receipts.clear();
  for (uint64_t count = in->Varint(); count > 0 && in->ok(); --count)
    receipts.push_back(Receipt::Decode(in));
  return in->ok();
}

}  // namespace cartwheel::strict
