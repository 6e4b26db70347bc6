#include "cluster/replica/floors.h"

namespace cartwheel {
namespace {

uint32_t KeyInCell(const Position& position) { return static_cast<uint32_t>(position.low >> 32); }

}  // namespace

void Floors::NoteDropped(const Position& position, const Object& version) {
  Trace trace = TraceOf(version);
  trace.key = KeyInCell(position);
  Cell& cell = cells_[CellOf(position)];
  cell.floor = std::max(cell.floor, trace.time);
  if (!confirmed_.empty()) confirmed_.erase(position.low);
  traces_.resize(kCells);
  Traces& traces = traces_[CellOf(position)];
  if (const auto own = std::ranges::find(traces, trace.key, &Trace::key); own != traces.end()) {
    if (trace.time >= own->time) *own = trace;
    return;
  }
  Trace& oldest = *std::ranges::min_element(traces, {}, &Trace::time);
  if (trace.time > oldest.time) std::swap(trace, oldest);
  cell.untraced = std::max(cell.untraced, trace.time);
}

const Trace* Floors::FindTrace(const Position& position) const {
  if (traces_.empty()) return nullptr;
  const Traces& traces = traces_[CellOf(position)];
  const auto found = std::ranges::find(traces, KeyInCell(position), &Trace::key);
  return found == traces.end() ? nullptr : &*found;
}

uint64_t Floors::UndoingTime(const Position& position, const Object& version) const {
  const uint64_t time = version.LatestTime();
  const Trace* const trace = FindTrace(position);
  if (trace == nullptr) {
    const uint64_t untraced = cells_[CellOf(position)].untraced;
    // The key's version may be any one up to that time.
    return MayRace(untraced, time) && MayUndo(version, untraced) ? time : 0;
  }
  if (MayRace(trace->time, time)) return Undoes(version, *trace) ? time : 0;
  return MayRace(time, trace->time) && MayUndo(*trace, version) ? trace->time : 0;
}

uint64_t Floors::VouchesFrom(const Position& position) const {
  const Trace* const trace = FindTrace(position);
  const bool was_deleted = trace != nullptr && trace->base == 0;
  return std::max(At(position), was_deleted ? trace->time + race_time_ : 0);
}

uint64_t Floors::LatestDropped(const Position& position) const {
  const Cell& cell = cells_[CellOf(position)];
  const Trace* const trace = FindTrace(position);
  return std::max(cell.evicted, trace != nullptr ? trace->time : cell.untraced);
}

}  // namespace cartwheel
