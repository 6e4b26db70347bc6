#include "cluster/ring/state_sections.h"

#include <algorithm>

#include "cluster/api/read_lease.h"

namespace cartwheel {
namespace {

void EncodeSiteCopies(const ClusterState& state, std::string* out) {
  for (const Site& site : state.sites) {
    if (site.most_copies == kMaxReplicas) continue;
    PutVarint(out, site.number);
    PutVarint(out, site.most_copies);
  }
}

bool DecodeSiteCopies(Reader* in, ClusterState* state) {
  for (auto site = state->sites.begin(); !in->done(); ++site) {
    site = std::ranges::find(site, state->sites.end(), in->Byte(), &Site::number);
    const uint8_t copies = in->Byte();
    if (!in->ok() || site == state->sites.end() || copies < 1 || copies >= kMaxReplicas) {
      return false;
    }
    site->most_copies = copies;
  }
  return true;
}

void EncodeArcMarks(const ClusterState& state, std::string* out) {
  const auto encode = [out](const auto& of) {
    PutVarint(out, (of.serving.has_arcs ? 1U : 0U) | (of.target.has_arcs ? 2U : 0U));
  };
  if (state.sites.empty()) encode(state);
  for (const Site& site : state.sites) encode(site);
  if (out->find_first_not_of('\0') == std::string::npos) out->clear();
}

bool DecodeArcMarks(Reader* in, ClusterState* state) {
  uint8_t highest = 0;
  const auto decode = [&](auto* of) {
    const uint8_t marks = in->Byte();
    of->serving.has_arcs = (marks & 1) != 0;
    of->target.has_arcs = (marks & 2) != 0;
    highest = std::max(highest, marks);
  };
  if (state->sites.empty()) decode(state);
  for (Site& site : state->sites) decode(&site);
  return in->ok() && highest >= 1 && highest <= 3;
}

void EncodeLayouts(const ClusterState& state, std::string* out) {
  const Layouts& layouts = state.layouts;
  if (layouts == Layouts()) return;
  PutVarint(out, layouts.closed ? *layouts.closed + 1 : 0);
  for (const auto& [db, epoch] : layouts.changed) {
    PutVarint(out, db);
    PutVarint(out, epoch);
  }
}

bool DecodeLayouts(Reader* in, ClusterState* state) {
  Layouts& layouts = state->layouts;
  const uint64_t closed = in->Varint();
  if (!in->ok() || closed > kSelectableDatabases) return false;
  if (closed != 0 &&
      state->strict.contains(layouts.closed.emplace(static_cast<uint32_t>(closed - 1))))
    return false;
  for (uint64_t least = 0; !in->done();) {
    const uint64_t db = in->Varint();
    const uint64_t epoch = in->Varint();
    if (!in->ok() || db < least || db >= kSelectableDatabases || epoch == 0) return false;
    layouts.changed.emplace(static_cast<uint32_t>(db), epoch);
    layouts.epoch = std::max(layouts.epoch, epoch);
    least = db + 1;
  }
  return layouts != Layouts();
}

void EncodeResolversOf(const ClusterState& state, std::string* out) {
  for (const auto& one : state.resolvers) EncodeResolver(one, out);
}

bool DecodeResolversOf(Reader* in, ClusterState* state) {
  return DecodeResolvers(in, &state->resolvers);
}

void EncodeReadLease(const ClusterState& state, std::string* out) {
  if (state.read_lease_ms) PutVarint(out, *state.read_lease_ms);
}

bool DecodeReadLease(Reader* in, ClusterState* state) {
  const uint64_t ms = in->Varint();
  state->read_lease_ms = static_cast<uint8_t>(ms);
  return in->ok() && (ms == 0 || (ms >= kShortestReadLeaseMs && ms <= kLongestReadLeaseMs));
}

struct StateSection {
  uint64_t tag;
  void (*encode)(const ClusterState& state, std::string* out);  // nothing for the defaults
  bool (*decode)(Reader* in, ClusterState* state);
};

// By tag. A released row never changes.
constexpr StateSection kStateSections[] = {
    {1, EncodeSiteCopies, DecodeSiteCopies}, {2, EncodeLayouts, DecodeLayouts},
    {3, EncodeArcMarks, DecodeArcMarks},     {4, EncodeResolversOf, DecodeResolversOf},
    {5, EncodeReadLease, DecodeReadLease},
};

}  // namespace

std::string EncodeSections(const ClusterState& state) {
  std::string out;
  for (const StateSection& section : kStateSections) {
    std::string body;
    section.encode(state, &body);
    if (body.empty()) continue;
    PutVarint(&out, section.tag);
    PutBytes(&out, body);
  }
  return out;
}

bool DecodeSections(Reader* in, ClusterState* state) {
  const StateSection* const end = std::end(kStateSections);
  for (const StateSection* section = kStateSections; !in->done(); ++section) {
    section = std::ranges::find(section, end, in->Varint(), &StateSection::tag);
    Reader body(in->Bytes());
    if (!in->ok() || section == end || body.done()) return false;
    if (!section->decode(&body, state) || !body.done()) return false;
  }
  return true;
}

}  // namespace cartwheel
