#include "cluster/ring/cluster_state.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>

#include "base/check.h"
#include "base/coding.h"
#include "cluster/ring/state_rules.h"
#include "cluster/ring/state_sections.h"

namespace cartwheel {
namespace {

// state     = 5 level key_is_provisional body
//           | 6 level key_is_provisional body     `sites` stands for serving, phase and target
// sites     = { number name:bytes status since_epoch serving phase target }
//             the site of each member, { db site is_closed voting_site } away_epoch
// body      = ring:8 parent:8 epoch context_key:32 settings lowest_w members
//             serving:placement phase target:placement placement_version removed flushes history
//             [ backup_ms imports [ strict_table [ sections ] ] ]   cluster/ring/state_sections.h
//                                       numbers are varints, lists begin with their length
// member    = id:8 host:bytes port bus_port zone:bytes weight status
// placement = n seats owners            without owners: none; an owner is the number of its seat
// seat      = id:8 zone:bytes weight
// flush     = db hybrid_time
// change    = epoch wall_ms proposer:8 what:bytes
constexpr uint64_t kStateWithoutSites = 5;
constexpr uint64_t kStateWithSites = 6;

void EncodeSettings(const ClusterSettings& settings, std::string* out) {
  PutVarint(out, settings.n);
  PutVarint(out, settings.r);
  PutVarint(out, settings.w);
  PutVarint(out, settings.partitions);
  PutVarint(out, static_cast<uint64_t>(settings.placement));
  PutVarint(out, static_cast<uint64_t>(settings.keys.partitioner));
  PutVarint(out, settings.tokens);
  PutBytes(out, settings.keys.together.ToString());
}

bool DecodeSettings(Reader* in, ClusterSettings* settings) {
  const uint64_t n = in->Varint();
  const uint64_t r = in->Varint();
  const uint64_t w = in->Varint();
  const uint64_t partitions = in->Varint();
  const uint64_t placement = in->Varint();
  const uint64_t partitioner = in->Varint();
  const uint64_t tokens = in->Varint();
  const auto together = TogetherSet::Parse(in->Bytes());
  if (!in->ok() || n < 1 || n > kMaxReplicas || r < 1 || r > n || w < 1 || w > n) return false;
  if (partitions > kSlotCount || !std::has_single_bit(partitions)) return false;
  if (placement > static_cast<uint64_t>(PlacementStrategy::kArcs)) return false;
  if (partitioner > static_cast<uint64_t>(Partitioner::kMd5)) return false;
  if (tokens < 1 || tokens > kMaxTokens || !together) return false;
  settings->n = static_cast<uint8_t>(n);
  settings->r = static_cast<uint8_t>(r);
  settings->w = static_cast<uint8_t>(w);
  settings->partitions = static_cast<uint32_t>(partitions);
  settings->placement = static_cast<PlacementStrategy>(placement);
  settings->keys = {static_cast<Partitioner>(partitioner), *together};
  settings->tokens = static_cast<uint32_t>(tokens);
  return true;
}

bool DecodeLevel(Reader* in, ClusterState* state) {
  const uint64_t level = in->Varint();
  const uint64_t key_is_provisional = in->Varint();
  state->level = static_cast<uint32_t>(level);
  state->key_is_provisional = key_is_provisional == 1;
  return level <= UINT32_MAX && level >= kOldestLevel && key_is_provisional <= 1;
}

bool DecodeMembers(Reader* in, std::vector<Member>* members) {
  const uint64_t count = in->Varint();
  if (!in->ok() || count < 1 || count > kMaxMembers) return false;
  for (uint64_t i = 0; i < count; ++i) {
    Result<Member> member = DecodeMember(in);
    if (!member || (i > 0 && members->back().id >= member->id)) return false;
    members->push_back(*std::move(member));
  }
  return true;
}

void EncodePlacement(const Placement& placement, std::string* out) {
  PutVarint(out, placement.n);
  PutVarint(out, placement.seats.size());
  for (const Seat& seat : placement.seats) {
    PutFixed64(out, seat.id);
    PutBytes(out, seat.zone);
    PutVarint(out, seat.weight_thousandths);
  }
  PutVarint(out, placement.owners.size());
  for (const uint32_t owner : placement.owners) PutVarint(out, owner);
}

bool DecodePlacement(Reader* in, uint32_t partitions, Placement* placement) {
  const uint64_t n = in->Varint();
  const uint64_t seats = in->Varint();
  if (!in->ok() || n > kMaxReplicas || seats > kMaxMembers) return false;
  placement->n = static_cast<uint8_t>(n);
  for (uint64_t i = 0; i < seats; ++i) {
    Seat seat;
    seat.id = in->Fixed64();
    seat.zone = in->Bytes();
    const uint64_t weight = in->Varint();
    const bool in_order = i == 0 || placement->seats.back().id < seat.id;
    if (!in->ok() || seat.id == 0 || !in_order || weight < 1 || weight > kMaxWeightThousandths) {
      return false;
    }
    seat.weight_thousandths = static_cast<uint32_t>(weight);
    placement->seats.push_back(std::move(seat));
  }
  const uint64_t owners = in->Varint();
  if (!in->ok() || (owners != 0 && (owners != partitions || n < 1))) return false;
  placement->owners.reserve(owners);
  for (uint64_t i = 0; i < owners; ++i) {
    const uint64_t owner = in->Varint();
    if (!in->ok() || owner >= seats) return false;
    placement->owners.push_back(static_cast<uint32_t>(owner));
  }
  return true;
}

// These two take a ClusterState or a Site.
void EncodePlacements(const auto& of, std::string* out) {
  EncodePlacement(of.serving, out);
  PutVarint(out, static_cast<uint64_t>(of.phase));
  EncodePlacement(of.target, out);
}

bool DecodePlacements(Reader* in, uint32_t partitions, auto* of) {
  if (!DecodePlacement(in, partitions, &of->serving) || of->serving.empty()) return false;
  const uint64_t phase = in->Varint();
  if (!in->ok() || phase > static_cast<uint64_t>(MotionPhase::kSwitch)) return false;
  of->phase = static_cast<MotionPhase>(phase);
  return DecodePlacement(in, partitions, &of->target) &&
         of->target.empty() == (of->phase == MotionPhase::kSettled);
}

void EncodeSites(const ClusterState& state, std::string* out) {
  PutVarint(out, state.sites.size());
  for (const Site& site : state.sites) {
    PutVarint(out, site.number);
    PutBytes(out, site.name);
    PutVarint(out, static_cast<uint64_t>(site.status));
    PutVarint(out, site.since_epoch);
    EncodePlacements(site, out);
  }
  for (const Member& member : state.members) PutVarint(out, member.site);
  PutVarint(out, state.home_sites.size());
  for (const auto& [db, home] : state.home_sites) {
    PutVarint(out, db);
    PutVarint(out, home.site);
    PutVarint(out, home.is_closed ? 1 : 0);
    PutVarint(out, home.voting_site);
  }
  PutVarint(out, state.away_epoch);
}

bool DecodeHomeSites(Reader* in, std::map<uint32_t, HomeSite>* homes) {
  for (uint64_t left = in->Varint(); left > 0; --left) {
    const uint64_t db = in->Varint();
    const uint8_t site = in->Byte();
    const uint8_t is_closed = in->Byte();
    const bool in_order = homes->empty() || homes->rbegin()->first < db;
    if (!in->ok() || !in_order || db >= kSelectableDatabases || is_closed > 1) return false;
    (*homes)[static_cast<uint32_t>(db)] = {site, is_closed == 1, in->Byte()};
  }
  return in->ok();
}

bool DecodeSites(Reader* in, ClusterState* state) {
  for (uint64_t left = in->Varint(); left > 0; --left) {
    Site site{in->Byte(), std::string(in->Bytes()), static_cast<SiteStatus>(in->Byte()),
              in->Varint()};
    const bool in_order = state->sites.empty() || state->sites.back().number < site.number;
    if (!in_order || site.number >= kMostSites || !IsSiteName(site.name) ||
        site.status > SiteStatus::kLeaving ||
        !DecodePlacements(in, state->settings.partitions, &site)) {
      return false;
    }
    state->sites.push_back(std::move(site));
  }
  for (Member& member : state->members) member.site = in->Byte();
  if (!DecodeHomeSites(in, &state->home_sites)) return false;
  state->away_epoch = in->Varint();
  return !state->sites.empty();
}

bool DecodeRemoved(Reader* in, std::vector<NodeId>* removed) {
  const uint64_t count = in->Varint();
  if (!in->ok() || count > kMaxRemoved) return false;
  for (uint64_t i = 0; i < count; ++i) removed->push_back(in->Fixed64());
  return in->ok();
}

bool DecodeFlushes(Reader* in, std::map<uint32_t, uint64_t>* flushes) {
  const uint64_t count = in->Varint();
  for (uint64_t i = 0; i < count; ++i) {
    const uint64_t db = in->Varint();
    const uint64_t time = in->Varint();
    const bool in_order = flushes->empty() || flushes->rbegin()->first < db;
    if (!in->ok() || !in_order || (db >= kMaxDbs && db != kAllDbs)) return false;
    flushes->emplace_hint(flushes->end(), static_cast<uint32_t>(db), time);
  }
  return in->ok();
}

bool DecodeHistory(Reader* in, std::vector<Change>* history) {
  const uint64_t count = in->Varint();
  if (!in->ok() || count > kHistoryLength) return false;
  for (uint64_t i = 0; i < count; ++i) {
    Change change;
    change.epoch = in->Varint();
    change.wall_ms = static_cast<int64_t>(in->Varint());
    change.proposer = in->Fixed64();
    change.what = in->Bytes();
    history->push_back(std::move(change));
  }
  return in->ok();
}

bool DecodeToolNotes(Reader* in, ClusterState* state) {
  if (in->done()) return true;
  state->backup_ms = static_cast<int64_t>(in->Varint());
  return state->backup_ms >= 0 && DecodeImports(in, &state->imports);
}

}  // namespace

ClusterState::ClusterState() = default;
ClusterState::ClusterState(const ClusterState&) = default;
ClusterState::ClusterState(ClusterState&&) noexcept = default;
ClusterState& ClusterState::operator=(const ClusterState&) = default;
ClusterState& ClusterState::operator=(ClusterState&&) noexcept = default;
ClusterState::~ClusterState() = default;

const Member* ClusterState::Find(NodeId id) const {
  const auto at = std::lower_bound(members.begin(), members.end(), id,
                                   [](const Member& m, NodeId wanted) { return m.id < wanted; });
  return at != members.end() && at->id == id ? &*at : nullptr;
}

const Member* ClusterState::FindByBus(const Address& bus) const {
  const auto at = std::find_if(members.begin(), members.end(), [&bus](const Member& m) {
    return m.host == bus.host && m.bus_port == bus.port;
  });
  return at != members.end() ? &*at : nullptr;
}

std::vector<NodeId> ClusterState::MemberIds() const {
  std::vector<NodeId> ids;
  for (const Member& member : members) ids.push_back(member.id);
  return ids;
}

bool ClusterState::WasRemoved(NodeId id) const {
  return std::find(removed.begin(), removed.end(), id) != removed.end();
}

uint64_t ClusterState::FlushedBefore(uint32_t db) const {
  uint64_t time = 0;
  for (const uint32_t which : {db, kAllDbs}) {
    if (db >= kSelectableDatabases && which == kAllDbs) continue;
    if (const auto at = flushed_before.find(which); at != flushed_before.end()) {
      time = std::max(time, at->second);
    }
  }
  return time;
}

void EncodeMember(const Member& member, std::string* out) {
  PutFixed64(out, member.id);
  PutBytes(out, member.host);
  PutVarint(out, member.port);
  PutVarint(out, member.bus_port);
  PutBytes(out, member.zone);
  PutVarint(out, member.weight_thousandths);
  PutVarint(out, static_cast<uint64_t>(member.status));
}

Result<Member> DecodeMember(Reader* in) {
  Member member;
  member.id = in->Fixed64();
  member.host = in->Bytes();
  const uint64_t port = in->Varint();
  const uint64_t bus_port = in->Varint();
  member.zone = in->Bytes();
  const uint64_t weight = in->Varint();
  const uint64_t status = in->Varint();
  const bool is_named = IsName(member.host) && IsName(member.zone);
  if (!in->ok() || member.id == 0 || !is_named || port > UINT16_MAX || bus_port > UINT16_MAX ||
      weight < 1 || weight > kMaxWeightThousandths ||
      status > static_cast<uint64_t>(MemberStatus::kLeaving)) {
    return Error(ErrorCode::kInvalid, "malformed member");
  }
  member.port = static_cast<uint16_t>(port);
  member.bus_port = static_cast<uint16_t>(bus_port);
  member.weight_thousandths = static_cast<uint32_t>(weight);
  member.status = static_cast<MemberStatus>(status);
  return member;
}

void EncodeState(const ClusterState& state, std::string* out) {
  const bool has_sites = !state.sites.empty();
  PutVarint(out, has_sites ? kStateWithSites : kStateWithoutSites);
  PutVarint(out, state.level);
  PutVarint(out, state.key_is_provisional ? 1 : 0);
  PutFixed64(out, state.ring_id);
  PutFixed64(out, state.parent_ring_id);
  PutVarint(out, state.epoch);
  out->append(state.context_key.data(), state.context_key.size());
  EncodeSettings(state.settings, out);
  PutVarint(out, state.lowest_w);
  PutVarint(out, state.members.size());
  for (const Member& member : state.members) EncodeMember(member, out);
  has_sites ? EncodeSites(state, out) : EncodePlacements(state, out);
  PutVarint(out, state.placement_version);
  PutVarint(out, state.removed.size());
  for (const NodeId id : state.removed) PutFixed64(out, id);
  PutVarint(out, state.flushed_before.size());
  for (const auto& [db, time] : state.flushed_before) {
    PutVarint(out, db);
    PutVarint(out, time);
  }
  PutVarint(out, state.history.size());
  for (const Change& change : state.history) {
    PutVarint(out, change.epoch);
    PutVarint(out, static_cast<uint64_t>(change.wall_ms));
    PutFixed64(out, change.proposer);
    PutBytes(out, change.what);
  }
  const std::string sections = EncodeSections(state);
  const bool has_table = !state.strict.empty() || !sections.empty();
  if (state.imports.empty() && state.backup_ms == 0 && !has_table) return;
  PutVarint(out, static_cast<uint64_t>(state.backup_ms));
  EncodeImports(state.imports, out);
  if (has_table) EncodeStrictTable(state.strict, out);
  out->append(sections);
}

uint32_t LevelOfState(std::string_view bytes) {
  Reader in(bytes);
  if (in.Varint() < kStateWithoutSites) return 0;
  return static_cast<uint32_t>(std::min<uint64_t>(in.Varint(), UINT32_MAX));
}

Result<ClusterState> DecodeState(std::string_view bytes) {
  Reader in(bytes);
  ClusterState state;
  const uint64_t format = in.Varint();
  if (format < kStateWithoutSites || format > kStateWithSites) {
    return Error(ErrorCode::kInvalid,
                 fmt::format("the cluster state has format {}, and this release reads formats {} "
                             "to {}: start the release that wrote it",
                             format, kStateWithoutSites, kStateWithSites));
  }
  bool good = DecodeLevel(&in, &state);
  state.ring_id = in.Fixed64();
  state.parent_ring_id = in.Fixed64();
  state.epoch = in.Varint();
  const std::string_view key = in.Raw(state.context_key.size());
  std::copy(key.begin(), key.end(), state.context_key.begin());
  good = good && in.ok() && state.ring_id != 0 && state.epoch != 0;
  good = good && DecodeSettings(&in, &state.settings);
  const uint64_t lowest_w = in.Varint();
  good = good && lowest_w >= 1 && lowest_w <= kMaxReplicas && DecodeMembers(&in, &state.members) &&
         (format == kStateWithSites ? DecodeSites(&in, &state)
                                    : DecodePlacements(&in, state.settings.partitions, &state));
  state.placement_version = in.Varint();
  good = good && DecodeRemoved(&in, &state.removed) && DecodeFlushes(&in, &state.flushed_before) &&
         DecodeHistory(&in, &state.history) && DecodeToolNotes(&in, &state) &&
         (in.done() || DecodeStrictTable(&in, &state.strict)) && DecodeSections(&in, &state);
  if (!good) return Error(ErrorCode::kInvalid, "malformed cluster state");
  state.lowest_w = static_cast<uint8_t>(lowest_w);
  if (const Result<void> sound = CheckSound(state); !sound) return std::unexpected(sound.error());
  return state;
}

}  // namespace cartwheel
