// The data messages that a Forger makes.
#include "base/coding.h"
#include "cluster/repair/merkle_tree.h"
#include "cluster/replica/floors.h"
#include "storage/record.h"
#include "tests/fuzz/forger/forger.h"

namespace cartwheel {
void Forger::Fill(ReadRequest* m) {
  *m = {Request(), Epoch(), Number(), Flag(), Db(), Key()};
  m->wants_hash = Chance(1, 4);
}
void Forger::Fill(ReadResponse* m) {
  *m = {Request(), Small(ReadStatus::kFailed), Flag(), Placement(), EncodedObject()};
  if (Chance(1, 4)) m->hash = Number();
}
void Forger::Fill(MintRequest* m) {
  m->request = Request();
  m->epoch = Epoch();
  m->operation = Number();
  m->plain = Flag();
  m->may_pass = Flag();
  m->warm = Flag();
  m->attempt = Small<uint8_t>(3);
  m->kind = Small(Kind::kTombstone);
  m->expires_at_ms = Chance(1, 4) ? Signed() : 0;
  m->patience_us = Flag() ? 500'000 : Signed();
  m->hint_for = Flag() ? 0 : Node();
  m->db = Db();
  m->stamp = SentNow();
  m->key = Key();
  m->context = EncodedContext();
  std::string replaces;
  if (Flag()) EncodeReplaces({{Number(), 1}}, {}, &replaces);
  m->replaces = Keep(std::move(replaces));
  m->bytes = Bytes();
}
void Forger::Fill(MintResponse* m) {
  *m = {Request(), Small(MintStatus::kPrepared), Flag(), Placement(), EncodedObject(), Bytes()};
  m->may_be_stale = Flag();
  m->holders = Holders();
}
void Forger::Fill(MergeRequest* m) {
  m->request = Flag() ? 0 : Request();
  m->epoch = Epoch();
  m->exchange = Flag();
  m->synced = Flag();
  m->compared = Flag();
  m->hint_for = Flag() ? 0 : Node();
  m->stamp = SentNow();
  m->db = Db();
  m->key = Key();
  m->object = EncodedObject();
  m->wants_report = Flag();
  m->is_plain = Flag();
}
void Forger::Fill(MergeResponse* m) {
  *m = {Request(), Flag(), Placement()};
  m->behind = Flag();
  m->holders = Holders();
  if (Flag()) return;
  std::string report;
  PutVarint(&report, Db());
  PutBytes(&report, Key());
  PutBytes(&report, EncodedContext());
  PutBytes(&report, Flag() ? std::string_view() : Bytes());
  m->report = KeepEncoded(std::move(report));
}
// A larger answer may take longer than a play waits.
void Forger::Fill(LargeAnswer* m) { *m = {Request(), static_cast<uint32_t>(Number() % (4 << 20))}; }
void Forger::Fill(CompareRequest* m) { *m = {Epoch(), Number(), Node(), Db(), Key()}; }

void Forger::Fill(ProgramRequest* m) {
  const std::string_view key = Key();
  const Position place = PositionOf(0, key, known_.state->settings.keys);
  m->request = Request();
  m->epoch = Epoch();
  m->slot = static_cast<uint16_t>(Mostly(place.slot) % kSlotCount);
  m->r = Small<uint8_t>(8);
  m->w = Small<uint8_t>(8);
  m->passed = Flag();
  m->when_full = Flag();
  m->stamp = SentNow();
  m->call = EncodedCall(key);
  if (Flag()) m->ticket = {Node(), Ticket()};
  if (Flag()) m->since = Number();
  m->name = Request();
  m->placement = Flag() ? 0 : Placement();
  m->age_us = static_cast<int64_t>(Mostly(0));
}
void Forger::Fill(ProgramResponse* m) {
  m->request = Request();
  m->status = Small(ProgramStatus::kBusy);
  m->which = Flag() ? 'R' : Small<char>(127);
  m->needed = Small<uint8_t>(255);
  m->answered = Small<uint8_t>(255);
  m->sloppy = Flag();
  m->placement = Placement();
  m->outcome.reply = Bytes();
  m->outcome.changed = Flag();
  if (Flag()) m->outcome.events = {{{Db(), std::string(Key())}, std::string(Bytes()), 1}};
  if (Flag()) m->outcome.ends = {Number(), random_.Below(8)};
  m->home = Node();
  m->since = Number();
  m->timeout_ms = Flag() ? random_.Below(2000) : Number();
}

std::string_view Forger::AskedKeys(bool has_sums) {
  std::string keys;
  for (uint64_t count = 1 + random_.Below(3); count > 0; --count) {
    PutVarint(&keys, Db());
    const std::string_view key = Key();
    PutBytes(&keys, key);
    const uint64_t have = Flag() || hashes_.empty() ? Number() : hashes_.front();
    PutFixed64(&keys, have);
    if (!has_sums) continue;
    PutVarint(&keys, Mostly(PositionOf(0, key, known_.state->settings.keys).slot));
    // These are the sums of an empty slot, and of one with just that key.
    PutFixed64(&keys, Flag() ? 0 : have);
  }
  return KeepEncoded(std::move(keys));
}
void Forger::Fill(SameRequest* m) {
  const bool has_sums = Flag();
  *m = {Request(), Epoch(), AskedKeys(has_sums), has_sums};
}
void Forger::Fill(SameResponse* m) {
  std::string same;
  for (uint64_t count = Mostly(1) % 4; count > 0; --count) same.push_back(Flag() ? 1 : 0);
  *m = {Request(), Placement(), Keep(std::move(same))};
  if (Flag()) return;
  ValuesResponse others;
  Fill(&others);
  m->others = others.versions;
}
void Forger::Fill(ConfirmRequest* m) {
  const bool has_sums = Flag();
  *m = {Request(), Epoch(), Flag(), AskedKeys(has_sums), Names()};
  m->has_sums = has_sums;
}
void Forger::Fill(ConfirmResponse* m) {
  std::string objects;
  for (uint64_t count = random_.Below(3); count > 0; --count) {
    PutVarint(&objects, Mostly(random_.Below(2)));
    PutBytes(&objects, EncodedObject());
  }
  *m = {Request(), Chance(1, 8), Chance(1, 4), Flag(), Placement(), Keep(std::move(objects))};
  std::string floors;
  for (int left = Small(3); left > 0; --left) PutVarint(&floors, Flag() ? 0 : RecentTime());
  m->floors = KeepEncoded(std::move(floors));
  m->denied = Names();
  m->denied_for_us = static_cast<int64_t>(Mostly(UINT32_MAX));
}
void Forger::Fill(InquiryRequest* m) { *m = {Epoch(), Names()}; }
void Forger::Fill(InquiryResponse* m) {
  *m = {Placement(), static_cast<int64_t>(Mostly(UINT32_MAX)), Names(), Receipts()};
}
std::string_view Forger::Names() {
  std::string names;
  for (uint64_t count = random_.Below(4); count > 0; --count) PutFixed64(&names, Request());
  return KeepEncoded(std::move(names));
}
std::string_view Forger::Receipts() {
  std::string receipts;
  for (uint64_t count = random_.Below(3); count > 0; --count) {
    ProgramResponse response;
    Fill(&response);
    PutFixed64(&receipts, Request());
    PutAppended(&receipts, [&](std::string* out) { EncodeOutcome(response.outcome, out); });
  }
  return KeepEncoded(std::move(receipts));
}
std::string_view Forger::Pops() {
  std::string pops;
  for (uint64_t count = random_.Below(3); count > 0; --count) {
    ProgramRequest request;
    Fill(&request);
    PutFixed64(&pops, Request());
    PutBytes(&pops, request.call);
    PutBytes(&pops, Flag() ? "*2\r\n$1\r\nk\r\n$1\r\nv\r\n" : Key());
  }
  return KeepEncoded(std::move(pops));
}
void Forger::Fill(PopsSettled* m) { *m = {Epoch(), Names()}; }
void Forger::Fill(SilenceRequest* m) { *m = {Epoch(), Node()}; }
void Forger::Fill(SilenceResponse* m) { *m = {Node(), Mostly(UINT32_MAX)}; }
void Forger::Fill(ReachRequest* m) { *m = {Request(), Epoch(), Node()}; }
void Forger::Fill(ReachResponse* m) { *m = {Request(), Node(), Flag()}; }
void Forger::Fill(DutyNotice* m) { *m = {Epoch(), Flag(), SentNow()}; }
void Forger::Fill(DutyHeard* m) { *m = {Epoch(), SentNow()}; }
void Forger::Fill(TicketWake* m) { *m = {Epoch(), Flag() ? 0 : Ticket()}; }
void Forger::Fill(TicketReturn* m) { *m = {Epoch(), Ticket()}; }
void Forger::Fill(TicketsRequest* m) { *m = {Epoch(), Flag(), Number(), Tickets()}; }
void Forger::Fill(TicketsResponse* m) { *m = {Flag(), Tickets()}; }
void Forger::Fill(ScriptsRequest* m) {
  *m = {Request(), Epoch(), Small(ScriptKind::kFunction), Flag()};
}
void Forger::Fill(ScriptsResponse* m) {
  *m = {Request(), Flag(), {Small(ScriptKind::kFunction), Flag(), static_cast<int64_t>(Number())}};
  m->oldest.name = Bytes();
  if (Flag()) m->oldest.words.emplace_back(Bytes());
}
uint64_t Forger::Ticket() {
  return tickets_.empty() ? Number() : Mostly(tickets_[random_.Below(tickets_.size())]);
}
std::string_view Forger::Tickets() {
  std::string tickets;
  for (uint64_t count = random_.Below(4); count > 0; --count) PutVarint(&tickets, Ticket());
  return KeepEncoded(std::move(tickets));
}
void Forger::Fill(WritesRequest* m) {
  std::string writes;
  for (uint64_t count = 1 + random_.Below(3); count > 0; --count) {
    PutVarint(&writes, Db());
    const std::string_view key = Key();
    PutBytes(&writes, key);
    const std::string_view written = Chance(1, 3) ? EncodedEdit(key) : EncodedObject();
    PutAppended(&writes, [written](std::string* out) { out->append(written); });
  }
  *m = {Request(),  Epoch(), Flag() ? 0 : Node(), SentNow(), KeepEncoded(std::move(writes)),
        Receipts(), Pops()};
  m->is_plain = Flag();
  m->answer_to = Chance(1, 4) ? Node() : 0;
}

void Forger::Fill(ScanRequest* m) {
  *m = {Request(),
        Epoch(),
        Db(),
        Number() % (kCursorEnd + 2),
        Small<uint16_t>(kSlotCount - 1),
        Flag() ? 10 : static_cast<uint32_t>(Number()),
        Flag()};
}
void Forger::Fill(ScanResponse* m) {
  m->request = Request();
  m->failed = Chance(1, 8);
  m->next = Flag() ? kCursorEnd : Number() % (kCursorEnd + 2);
  m->placement = Placement();
  for (uint64_t count = random_.Below(4); count > 0; --count) {
    m->entries.push_back({Key(), static_cast<KeyType>(random_.Below(8)), EncodedObject()});
  }
}
void Forger::Fill(CountRequest* m) {
  std::string partitions;
  for (uint64_t count = random_.Below(40); count > 0; --count) {
    PutVarint(&partitions, Mostly(random_.Below(known_.state->settings.partitions)));
  }
  *m = {Request(), Epoch(), Db(), Keep(std::move(partitions))};
}
void Forger::Fill(CountResponse* m) { *m = {Request(), Placement(), Bytes(), Chance(1, 4)}; }
void Forger::Fill(Ping* m) { *m = {Number(), Epoch(), SentNow(), Chance(1, 8), Chance(1, 8)}; }
void Forger::Fill(Pong* m) { *m = {Number(), Number(), SentNow(), Chance(1, 8)}; }
void Forger::Fill(AudienceUpdate* m) {
  *m = {Request(),
        Epoch(),
        Flag() ? Request() : 0,
        Flag(),
        {Epoch(), static_cast<uint32_t>(Request())}};
  m->counts.push_back({Small(Subscription::kShard), std::string(Bytes()), Epoch()});
  m->drains = Flag();
  m->wants_lease = Flag();
}
void Forger::Fill(AudienceHeard* m) {
  *m = {Request(), Flag(), Epoch(), Request(), {Near(1), Near(0)}};
}
void Forger::Fill(RelayPublish* m) {
  *m = {Epoch(), Node(), Near(1), Flag(), Near(0), Bytes(), Bytes()};
  const uint64_t number = 1 + random_.Below(8);
  m->recipients.push_back({Node(), number, random_.Below(number)});
}
void Forger::Fill(RelaySettled* m) { *m = {Epoch(), {Near(1), Near(4)}}; }
void Forger::Fill(RelayHeard* m) { *m = {{Request(), Near(1)}}; }
void Forger::Fill(DeliveryQuery* m) { *m = {Request(), Epoch(), Flag()}; }
void Forger::Fill(DeliveryReport* m) { *m = {Request()}; }
void Forger::Fill(UsersPush* m) {
  *m = {Epoch(), Flag()};
  m->table[std::string(Bytes())] = {Epoch(), Epoch(), Epoch(), std::string(Bytes())};
}
void Forger::Fill(UsersHeard* m) {
  UsersPush push;
  Fill(&push);
  *m = {push.knows, Number(), push.table};
}
void Forger::Fill(StepRequest* m) {
  const auto time = [this] { return static_cast<int64_t>(Number() >> 4); };
  *m = {Small(2U), Small(3U), Small(9U), Epoch(), static_cast<StepPhase>(Small(7U)),
        Small(3U), time(),    time(),    time(),  Number(),
        Flag(),    Flag(),    Flag(),    "name",  Bytes()};
}
void Forger::Fill(StepResponse* m) {
  *m = {Request(), Small(9U), static_cast<StepStatus>(Small(2U)),  Flag(), Flag(),
        Flag(),    Flag(),    static_cast<int64_t>(Number() >> 4), Bytes()};
}
void Forger::Fill(BackupRequest* m) {
  *m = {Request(),
        Epoch(),
        Number(),
        static_cast<uint32_t>(Number() % kSlotCount),
        Flag() ? 0 : Number(),
        Flag(),
        Flag(),
        static_cast<BackupTerms>(Number() % 4)};
  if (Chance(1, 4)) m->step = static_cast<BackupStep>(Small(4));
}
void Forger::Fill(BackupResponse* m) {
  *m = {Request(), Number(), static_cast<BackupStatus>(Number() % 4), Flag(), Db(), Db(), Bytes()};
  m->is_behind = Flag();
  m->is_full = Flag();
}
void Forger::Fill(ExpiredNotice* m) {
  *m = {Epoch(), Db(), static_cast<int64_t>(Epoch()), Flag(), Bytes()};
}
void Forger::Fill(PartsRequest* m) { *m = {Request(), Epoch(), Number(), Bytes()}; }
void Forger::Fill(PartsResponse* m) { *m = {Request(), SentNow(), Bytes()}; }
void Forger::Fill(Publish* m) { *m = {Epoch(), Flag(), Bytes(), Bytes(), Epoch()}; }

void Forger::Fill(MissesRequest* m) {
  MissesResponse with_notes;
  if (Chance(1, 4)) Fill(&with_notes);
  *m = {Epoch(), SentNow(), Number(), with_notes.notes, Flag(), Flag(), Chance(1, 8)};
}
void Forger::Fill(MissesResponse* m) {
  std::string notes;
  for (int left = Small(3); left > 0; --left) {
    PutFixed64(&notes, Node());
    PutVarint(&notes, Mostly(Floors::CellOf(PositionOf(0, Key(), known_.state->settings.keys))));
    PutFixed64(&notes, RecentTime());
  }
  *m = {Chance(7, 8) ? misses_asked_ : SentNow(), Number(), KeepEncoded(std::move(notes))};
  std::string lapses;
  for (int left = Small(3); left > 0; --left) {
    PutFixed64(&lapses, Node());
    PutVarint(&lapses, Number());
  }
  m->informed_ago_us = Small(200);
  m->lapses = KeepEncoded(std::move(lapses));
  std::string key_note(kPositionBytes, 0);
  EncodePosition(PositionOf(0, Key(), known_.state->settings.keys), key_note.data());
  PutFixed64(&key_note, RecentTime());
  if (Flag()) m->key_notes = KeepEncoded(std::move(key_note));
  m->given_up = Chance(1, 8) ? RecentTime() : 0;
  m->is_relay = Flag();
  if (m->is_relay) m->relayed = m->lapses;
}
void Forger::Fill(FollowRequest* m) { *m = {Epoch()}; }

void Forger::Fill(ChangeReport* m) {
  std::string changes;
  for (int left = Small(3); left > 0; --left) {
    AppendKeyChange({{Db(), std::string(Key())}, Number()}, &changes);
  }
  *m = {Mostly(random_.Below(3)), Epoch(), KeepEncoded(std::move(changes))};
}
void Forger::Fill(MotionReport* m) { *m = {Epoch(), Placement()}; }

void Forger::Fill(LongTurnNotice* m) { *m = {Epoch(), Number(), Number(), Flag() ? Signed() : 0}; }
void Forger::Fill(LongTurnHeard* m) { *m = {Number()}; }

void Forger::Fill(FrameSegment* m) {
  *m = {.request = Request(), .epoch = Epoch(), .stamp = SentNow(), .name = Number()};
  m->head = Bytes();
  m->bytes = Bytes();
  m->size = static_cast<uint32_t>(m->bytes.size() + Number());
}
void Forger::Fill(SegmentHeard* m) { *m = {Request(), static_cast<uint32_t>(Number()), Number()}; }

void Forger::Fill(SyncRequest* m) {
  std::string keys;
  std::string slots;
  for (int left = Small(3); left > 0; --left) {
    PutVarint(&keys, Db());
    PutBytes(&keys, Key());
    PutVarint(&slots, Mostly(random_.Below(kSlotCount)));
  }
  *m = {Request(), Epoch(), KeepEncoded(std::move(keys)), KeepEncoded(std::move(slots)), Flag()};
}
void Forger::Fill(SyncResponse* m) { *m = {Request(), Flag(), Bytes(), Bytes()}; }
void Forger::Fill(HoldsRequest* m) { *m = {Request(), Epoch(), Db(), Key(), EncodedContext()}; }
void Forger::Fill(HoldsResponse* m) { *m = {Request(), Flag(), Placement()}; }
void Forger::Fill(LeavesRequest* m) {
  std::string leaves;
  for (uint64_t count = 1 + random_.Below(3); count > 0; --count) {
    PutVarint(&leaves, Mostly(AnyBucket()));
    PutFixed64(&leaves, Number());
  }
  *m = {Request(), Epoch(), Keep(std::move(leaves))};
}
void Forger::Fill(LeavesResponse* m) {
  *m = {Request(), Placement(), Keep(std::string(random_.Below(8), Flag() ? '\1' : '\0'))};
}

void Forger::Fill(ReapRequest* m) {
  std::string entries;
  for (uint64_t count = random_.Below(4); count > 0; --count) {
    PutPosition(Place(), &entries);
    PutFixed64(&entries, hashes_.empty() ? Number() : hashes_[random_.Below(hashes_.size())]);
  }
  *m = {Request(), Epoch(), Keep(std::move(entries))};
}
void Forger::Fill(ReapResponse* m) {
  *m = {Request(), Keep(std::string(random_.Below(4), Flag() ? '\1' : '\0'))};
}
void Forger::Fill(ReapCommit* m) {
  ReapRequest request;
  Fill(&request);
  *m = {Epoch(), SentNow(), request.entries};
}

// A bucket that holds a key, at the depth of a slot's leaves or at another depth.
uint64_t Forger::AnyBucket() {
  const int depth = Flag() ? Bucket::kFineDepth : 1 + static_cast<int>(random_.Below(7));
  return Bucket(Place(), depth).number();
}

// Some entries of a tree level near a key's position, with arbitrary sums.
std::string_view Forger::TreeEntries(TreeLevel level) {
  const Position place = Place();
  const uint64_t above[] = {0, place.slot / (kSlotCount / known_.state->settings.partitions),
                            place.slot};
  uint64_t index = level <= TreeLevel::kSlot ? above[static_cast<size_t>(level)] : AnyBucket();
  std::string entries;
  uint64_t next = 0;
  for (uint64_t count = 1 + random_.Below(3); count > 0; --count, index = next) {
    PutTreeEntry({Mostly(index), Number()}, &next, &entries);
  }
  return Keep(std::move(entries));
}
void Forger::Fill(TreeRequest* m) {
  const auto level = Small(TreeLevel::kMissed);
  *m = {
      Request(),         Epoch(), level, Flag(), Placement(), Flag(), Flag() ? Position() : Place(),
      TreeEntries(level)};
}
void Forger::Fill(TreeResponse* m) {
  std::string groups;
  uint64_t next = 0;
  const auto asked = ReadTreeEntries(tree_entries_);
  for (const TreeEntry& entry : asked.value_or(std::vector<TreeEntry>())) {
    std::string below;
    const uint64_t words = Flag() ? 16 : random_.Below(9);
    for (uint64_t i = 0; i < words; ++i) PutFixed64(&below, Flag() ? Place().high : Number());
    if (Flag()) below.resize(below.size() / 4);  // brief sums
    if (Flag()) PutTreeGroup(entry.index, below, &next, &groups);
  }
  *m = {Request(), Chance(7, 8) ? TreeStatus::kHere : Small(TreeStatus::kBusy), Chance(1, 4),
        Place(), Chance(3, 4) ? Keep(std::move(groups)) : Objects()};
}
void Forger::Fill(FetchRequest* m) {
  std::string positions;
  for (uint64_t count = random_.Below(4); count > 0; --count) PutPosition(Place(), &positions);
  *m = {Request(), Epoch(), Placement(), Keep(std::move(positions))};
}
void Forger::Fill(TransferRequest* m) {
  std::string slots;
  uint64_t slot = Place().slot;
  for (uint64_t count = random_.Below(4); count > 0; --count, ++slot) {
    PutVarint(&slots, slot);
    if (Chance(1, 4)) {
      PutVarint(&slots, 0);
      PutVarint(&slots, Mostly(1));
      continue;
    }
    const bool fine = Flag();
    const uint64_t sums = fine ? random_.Below(600) : kBucketsPerSlot;
    PutVarint(&slots, fine ? Bucket::kFineDepth : 1);
    PutVarint(&slots, fine ? Mostly(random_.Below(kFineLeavesPerSlot)) : 0);
    PutVarint(&slots, sums);
    for (uint64_t i = 0; i < sums; ++i) PutFixed64(&slots, Number());
  }
  *m = {Request(),   Epoch(),
        Placement(), Flag() ? Position() : Place(),
        Number(),    Keep(std::move(slots))};
}
void Forger::Fill(TransferResponse* m) {
  *m = {Request(), Small(TransferStatus::kLater), Flag(), Chance(1, 4), Place(), Objects()};
}
// A batch of objects (cluster/links/object_batch.h).
std::string_view Forger::Objects() {
  std::string objects;
  for (uint64_t count = random_.Below(4); count > 0; --count) {
    PutVarint(&objects, Db());
    PutBytes(&objects, Key());
    PutBytes(&objects, EncodedObject());
  }
  return Keep(std::move(objects));
}

}  // namespace cartwheel
