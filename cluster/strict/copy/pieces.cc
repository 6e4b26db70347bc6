#include "cluster/strict/copy/pieces.h"

#include <algorithm>

#include "cluster/links/link_gauge.h"
#include "cluster/links/offers.h"
#include "cluster/links/pulls.h"
#include "cluster/links/segment_sender.h"
#include "cluster/messages/written.h"
#include "cluster/strict/copy/writes.h"
#include "storage/bucket.h"

namespace cartwheel::strict {

namespace {

constexpr size_t kMostPieceSums = 1024;
constexpr size_t kMostPieceBytes = 512 << 10;

uint64_t BucketsAt(int depth) { return uint64_t{1} << (4 * depth); }
uint64_t BucketIndexOf(const Position& position, int depth) {
  return position.high >> (64 - 4 * depth);
}

Position JustBefore(Position position) {
  if (position.low-- == 0) --position.high;
  return position;
}

}  // namespace

void Piece::AddTo(TurnWork* work) const {
  work->keys += records.size();
  for (const auto& [position, record] : records) {
    if (!record.object) continue;
    work->bytes += ByteSize(*record.object);
    if (record.object->elements) work->elements += record.object->elements->size();
  }
}

void Pieces::Ask(const NodeStep& step, NodeId home, uint64_t request, const Position& from) const {
  const LeafSums& kept = context_->replica.sums();
  const int depth = LeafDepth(kept, from.slot);
  const uint64_t first = BucketIndexOf(from, depth);
  const size_t count = std::min<size_t>(kMostPieceSums, BucketsAt(depth) - first);
  std::string sums;
  for (const uint64_t sum : SumsOfRow(kept, from.slot, depth, first, count)) PutFixed64(&sums, sum);
  step.Request(home,
               PieceRequest{group_->name(), context_->epoch(), request, from,
                            static_cast<uint8_t>(depth), context_->SumOfSlot(from.slot), sums});
}

std::optional<Pieces::Ranges> Pieces::Differing(const PieceRequest& request,
                                                PieceResponse* response) {
  const int depth = request.depth;
  const uint16_t slot = group_->slot();
  const Holes& holes = copy_->holes();
  if (request.from.slot != slot) return std::nullopt;
  if (depth == 0) return Ranges{{request.from, request.from}};
  if (depth != 1 && depth != Bucket::kFineDepth) return std::nullopt;
  const uint64_t first = BucketIndexOf(request.from, depth);
  const size_t count = request.sums.size() / sizeof(uint64_t);
  if (count == 0 || count > std::min<size_t>(kMostPieceSums, BucketsAt(depth) - first))
    return std::nullopt;
  const bool is_equal = holes.empty() && request.slot_sum == context_->SumOfSlot(slot);
  response->is_last = is_equal || first + count == BucketsAt(depth);
  response->next = {slot, (first + count) << (64 - 4 * depth), 0};
  Ranges ranges;
  if (is_equal) return ranges;
  const std::vector<uint64_t> sums = SumsOfRow(context_->replica.sums(), slot, depth, first, count);
  Reader theirs(request.sums);
  for (size_t i = 0; i < count; ++i) {
    const Bucket bucket({slot, (first + i) << (64 - 4 * depth), 0}, depth);
    const bool is_whole = holes.lower_bound(bucket.first()) == holes.upper_bound(bucket.last());
    if (theirs.Fixed64() == sums[i] && is_whole) continue;
    if (ranges.empty() || ranges.back().second != JustBefore(bucket.first())) {
      ranges.emplace_back(std::max(request.from, bucket.first()), Position());
    }
    ranges.back().second = bucket.last();
  }
  return ranges;
}

bool Pieces::Collect(const NodeStep& step, Ranges* ranges, PieceResponse* response, Rope* writes) {
  StrictRecords* const records = copy_->records();
  WalkBudget budget{kMostPieceBytes, SliceTimer(context_->options.stopwatch)};
  std::vector<std::string> large;
  const auto visit = [&](const Position&, ScannedRecord& met) {
    const std::string_view key = met.Head()->key;
    if (met.open() == nullptr && met.ByteSize() < kLargeObjectBytes && met.Whole()) {
      AppendWritten({group_->db(), key}, met.Whole()->object, writes->tail());
    } else {
      large.emplace_back(key);
      budget.spent += met.ByteSize();
    }
    return true;
  };
  for (size_t i = 0; i < ranges->size(); ++i) {
    auto& [first, last] = (*ranges)[i];
    const auto stop = records->Walk(first, last, &budget, visit);
    if (!stop) return false;
    if (!*stop) continue;
    response->next = **stop;
    response->is_last = false;
    last = JustBefore(**stop);
    ranges->resize(first == **stop ? i : i + 1);
  }
  for (const std::string& name : large) {
    const KeyRef key = records->Locate(name);
    std::string_view object;
    if (!context_->offers.Encoded(key, step.now, &object)) return false;
    PutVarint(writes->tail(), key.db);
    PutBytes(writes->tail(), name);
    PutFixed32(writes->tail(), static_cast<uint32_t>(object.size()));
    context_->replica.AppendStored(key, object, writes);
  }
  return true;
}

void Pieces::Give(const NodeStep& step, NodeId to, const PieceRequest& request) {
  PieceResponse response{group_->name(), request.request, copy_->serial(), request.from};
  std::optional<Ranges> ranges = Differing(request, &response);
  Rope writes;
  if (!ranges || !Collect(step, &*ranges, &response, &writes)) return;
  if (request.depth != 0 && copy_->DoubtsElection()) return;

  Rope piece;
  Holes holes;
  Writer out(piece.tail());
  out.Varint(ranges->size());
  for (const auto& [first, last] : *ranges) {
    WritePosition(first, &out);
    WritePosition(last, &out);
    holes.insert(copy_->holes().lower_bound(first), copy_->holes().upper_bound(last));
  }
  EncodeHoles(holes, &out);
  out.Flush();
  if (response.is_last) copy_->ledger().Encode(piece.tail());
  piece.Append(writes);
  context_->counters.transfer_bytes_sent += writes.size();
  step.RespondWith(to, response, piece, copy_->sequence());
  if (context_->links.IsFar(to)) {
    context_->counters.site_bytes_sent += step.effects->outbox.sends.back().bytes;
  }
  context_->segments.Carry(step);
}

std::optional<Piece> Pieces::Read(const NodeStep& step, NodeId from,
                                  const PieceResponse& response) {
  const uint16_t slot = group_->slot();
  Piece piece{response.serial, response.next, response.is_last};
  Reader in(response.piece);
  for (uint64_t count = in.Varint(); count > 0 && in.ok(); --count) {
    const Position first = ReadPosition(&in);
    const Position last = ReadPosition(&in);
    if (first.slot != slot || last.slot != slot || first > last) in.Fail();
    piece.ranges.emplace_back(first, last);
  }
  piece.holes = DecodeHoles(&in);
  if (piece.is_last) piece.ledger.Decode(&in);
  std::vector<KeyWrite> writes;
  if (!in.ok() || piece.next.slot != slot || !ReadWrites(in.rest(), *copy_->records(), &writes)) {
    ++context_->counters.messages_bad;
    return std::nullopt;
  }
  for (const auto& [key, form, lacks_name] : writes) {
    if (lacks_name || !context_->pulls.Ready(step, from, key, form, Pulls::Purpose::kRead))
      return std::nullopt;
    Piece::Record& record = piece.records[key.position];
    record.key = key.bytes;
    if (!context_->pulls.Decode(step, form, &record.object.emplace())) return std::nullopt;
  }
  context_->counters.transfer_bytes_received += in.rest().size();
  return piece;
}

bool Pieces::Subtract(Piece* piece) {
  const auto compare = [piece](const Position& position, ScannedRecord& met) {
    const uint64_t hash = met.Head()->version_hash;
    const auto hole = piece->holes.find(position);
    const auto record = piece->records.find(position);
    if (hole != piece->holes.end() && hole->second.hash == hash) {
      piece->holes.erase(hole);
    } else if (record == piece->records.end()) {
      piece->records[position].key = met.Head()->key;
    } else if (record->second.object && VersionHash(position, *record->second.object) == hash) {
      piece->records.erase(record);
    }
    return true;
  };
  WalkBudget unlimited;
  for (const auto& [first, last] : piece->ranges) {
    if (!copy_->records()->Walk(first, last, &unlimited, compare)) return false;
  }
  return true;
}

// A hole that the piece does not fill stays. Its mend finds out that there is no such record.
void Pieces::Install(const Piece& piece) {
  StrictRecords* const records = copy_->records();
  for (const auto& [position, record] : piece.records) {
    const KeyRef key = records->Locate(record.key);
    copy_->holes().erase(position);
    record.object ? records->Install(key, *record.object) : records->Erase(key);
  }
  CODE_PROBE_IF(group_, "strict/hole-copied", !piece.holes.empty());
  for (const auto& [position, hole] : piece.holes) copy_->holes()[position] = hole;
}

void Pieces::AskForHoles(const NodeStep& step) {
  constexpr size_t kMostAtOnce = 64;
  const Holes& holes = copy_->holes();
  if (holes.empty() || copy_->serial().empty()) return;
  if (asked_us_ >= copy_->hole_us() && group_->now_us() < asked_us_ + group_->TimeoutUs() / 2)
    return;
  // A large record may still be on its way.
  const int64_t now_us = step.now.mono_us;
  const int64_t sent_us = now_us - (group_->now_us() - asked_us_);
  if (asked_us_ >= copy_->hole_us() && context_->links.AnyAdvances(sent_us, now_us)) return;
  asked_us_ = group_->now_us();
  for (size_t count = std::min(kMostAtOnce, holes.size()); count > 0; --count) {
    const auto next = holes.upper_bound(asked_hole_);
    asked_hole_ = (next != holes.end() ? next : holes.begin())->first;
    for (const NodeId node : group_->holders()) {
      if (node == group_->self() || context_->pulls.HasAnyFrom(node, group_->db())) continue;
      step.Request(node, PieceRequest{group_->name(), context_->epoch(), 0, asked_hole_});
    }
  }
}

void Pieces::Replay(const Position& position, const Serial& serial) {
  const Tail& tail = copy_->tail();
  Ledger news;
  std::vector<KeyWrite> writes;
  for (const auto* batch = tail.After(serial); batch != nullptr;
       batch = tail.After(batch->serial)) {
    const Bytes bytes = batch->bytes.Flatten();
    Reader in(bytes);
    // This node has made the batch, or has applied it before.
    CHECK(news.Decode(&in) && ReadWrites(in.rest(), *copy_->records(), &writes));
    for (const KeyWrite& write : writes) {
      if (write.key.position == position) ApplyWrite(write, bytes, *group_, copy_);
    }
  }
}

void Pieces::Mend(const NodeStep& step, NodeId from, const PieceResponse& response) {
  const Position& position = response.next;
  const Serial& own = copy_->serial();
  if (own.empty() || !copy_->holes().contains(position)) return;
  const std::optional<Piece> piece = Read(step, from, response);
  if (!piece || !piece->holes.empty() || piece->records.size() > piece->records.count(position))
    return;
  const Hole hole = copy_->holes().at(position);
  const Serial& theirs = piece->serial;
  const bool is_current =
      theirs.ballot == own.ballot && !hole.since.empty() && hole.since <= theirs && theirs <= own;
  const bool has_hash = !piece->records.empty() &&
                        VersionHash(position, *piece->records.begin()->second.object) == hole.hash;
  // A busy key changes while its record travels.
  const bool is_outdated = !is_current && !has_hash;
  if (is_outdated && copy_->tail().After(theirs) == nullptr) return;
  CODE_PROBE_IF(group_, "strict/hole-mended-by-tail", is_outdated);
  CODE_PROBE_IF(group_, "strict/hole-mended-by-serial", is_current);
  CODE_PROBE_IF(group_, "strict/hole-mended-by-hash", !is_current && has_hash);
  copy_->holes().erase(position);
  Install(*piece);
  if (is_outdated) Replay(position, theirs);
  copy_->Store();
}

}  // namespace cartwheel::strict
