#include "cluster/quorum/ranges/range_coordinator.h"

#include <algorithm>
#include <utility>

#include "base/coding.h"
#include "base/sort.h"
#include "cluster/quorum/ranges/listed_key.h"
#include "cluster/quorum/ranges/local_keys.h"
#include "cluster/quorum/ranges/range_answers.h"

namespace cartwheel {
namespace {

constexpr uint32_t kProbeGrowth = 4;
constexpr uint32_t kLongestProbe = 200;

// If a peer gives no list, it may use any database.
void MarkDatabases(std::string_view list, std::vector<bool>* in_use) {
  Reader reader(list);
  for (uint64_t left = reader.Varint(); left > 0 && reader.ok(); --left) {
    const uint64_t db = reader.Varint();
    if (db < in_use->size()) (*in_use)[db] = true;
  }
  if (!reader.ok()) in_use->assign(in_use->size(), true);
}

}  // namespace

void RangeCoordinator::Start(const NodeStep& step, uint64_t client,
                             const ScanOperation& operation) {
  const int64_t timeout_us = context_->timeouts.ReplicaUs();
  Scan scan;
  scan.client = client;
  scan.db = operation.db;
  scan.whole = operation.whole;
  const std::optional<uint16_t> slot = context_->state->settings.keys.SlotOfAll(operation.db);
  scan.end_slot = slot.value_or(operation.last_slot);
  scan.cursor = std::clamp(operation.cursor, slot ? CursorOfSlot(*slot) : 0,
                           CursorAfterSlot(scan.end_slot) - 1);
  scan.count = std::max<uint32_t>(operation.count, 1);
  scan.conflicts = operation.conflicts;
  scan.lean = !scan.conflicts;
  scan.r = context_->ROf(operation.r);
  scan.final_us = step.now.mono_us + 2 * timeout_us;
  if (!SkipUncovered(&scan)) return step.effects->answers.push_back({client, 0, ScanAnswer{}});
  AskRun(step, &scan);
  while (scan.pages.size() >= scan.needed) {
    if (Advance(step, &scan)) return;
  }
  const uint64_t request = scan.request;
  scans_.emplace(request, std::move(scan));
}

void RangeCoordinator::ServeQuestions(const NodeStep& step, StartRead start_read) {
  KeyQuestions& questions = context_->key_questions;
  do {
    for (auto& [id, asked] : questions.TakeUnsent()) {
      if (const auto* scan = std::get_if<ScanOperation>(&asked)) Start(step, id, *scan);
      if (const auto* count = std::get_if<CountOperation>(&asked)) Start(step, id, *count);
      if (auto* read = std::get_if<ReadOperation>(&asked)) start_read(id, std::move(*read));
    }
    questions.TakeAnswers(&step.effects->answers);
    for (auto it = disputes_.begin(); it != disputes_.end();)
      it = it->Advance(context_, step) ? disputes_.erase(it) : std::next(it);
  } while (questions.has_unsent());
  questions.TakeAnswers(&step.effects->answers);  // a settled page may be a script's
}

// A cluster client asks every master. So each covers the slots that CLUSTER SLOTS gives it.
bool RangeCoordinator::Covers(uint32_t partition) const {
  return context_->options.mode != RedisMode::kCluster ||
         context_->IsFirstLiveReplica(context_->ring->FirstSlot(partition));
}

bool RangeCoordinator::SkipUncovered(Scan* scan) const {
  const Ring& ring = *context_->ring;
  while (scan->cursor < CursorAfterSlot(scan->end_slot)) {
    const uint32_t partition =
        ring.PartitionOf(static_cast<uint16_t>(scan->cursor >> kCursorHashBits));
    if (scan->whole || Covers(partition)) return true;
    scan->cursor = CursorAfterSlot(ring.LastSlot(partition));
  }
  return false;
}

// Finds the longest run of slots from the cursor on that R live nodes share. Returns those nodes.
std::vector<NodeId> RangeCoordinator::ChooseRun(Scan* scan) const {
  const Ring& ring = *context_->ring;
  const auto slot = static_cast<uint16_t>(scan->cursor >> kCursorHashBits);
  std::vector<NodeId> shared;
  scan->needed = std::min<size_t>(scan->r, ring.Replicas(slot).size());
  for (const NodeId node : ring.Replicas(slot)) {
    if (!context_->liveness.IsAlive(node)) continue;
    // This node first: its page costs no message.
    shared.insert(node == context_->self() ? shared.begin() : shared.end(), node);
  }
  uint32_t partition = ring.PartitionOf(slot);
  while (partition + 1 < ring.partition_count() && Covers(partition + 1)) {
    const auto next = ring.Replicas(ring.FirstSlot(partition + 1));
    std::vector<NodeId> both;
    for (const NodeId node : shared) {
      if (std::find(next.begin(), next.end(), node) != next.end()) both.push_back(node);
    }
    if (both.size() < scan->needed) break;
    shared = std::move(both);
    ++partition;
  }
  scan->last_slot = std::min(ring.LastSlot(partition), scan->end_slot);
  if (shared.size() > scan->needed) shared.resize(scan->needed);
  return shared;
}

void RangeCoordinator::AskRun(const NodeStep& step, Scan* scan) {
  scan->request = next_id_++;
  scan->retry_us = step.now.mono_us + context_->timeouts.ReplicaUs();
  scan->pages.clear();
  scan->flushed_before = context_->ViewOf(scan->db, step.now).flushed_before;
  const std::vector<NodeId> nodes = ChooseRun(scan);
  scan->asked = nodes.size();
  const uint32_t missing = scan->count - static_cast<uint32_t>(scan->keys.size());
  const ScanRequest request{.request = scan->request,
                            .epoch = context_->epoch(),
                            .db = scan->db,
                            .cursor = scan->cursor,
                            .last_slot = scan->last_slot,
                            .count = scan->probes ? std::min(scan->probe, missing) : missing,
                            .lean = scan->lean && !scan->probes,
                            .conflicts = scan->conflicts};
  for (const NodeId node : nodes) {
    if (node != context_->self()) {
      step.Request(node, request);
      continue;
    }
    auto page = PageFor(context_, {step.now, step.effects}, node, request);
    if (page) scan->pages.emplace_back(node, *std::move(page));
  }
}

// Merges the R pages of a run, up to the end of the shortest one. A lean page that lacks a key
// may have left out its tombstone. The scan then asks for a short whole page from that key on.
// With each doubt that page grows, until all pages are whole.
void RangeCoordinator::MergePages(const NodeStep& step, Scan* scan) {
  uint64_t next = kCursorEnd;
  for (const auto& [node, page] : scan->pages) next = std::min(next, page.next);
  std::map<std::pair<uint64_t, std::string>, ListedKey> found;
  for (auto& [node, page] : scan->pages) {
    for (LocalPage::Entry& entry : page.entries) {
      const uint64_t at = ToCursor(context_->Locate(scan->db, entry.key).position);
      if (at >= next) continue;
      found[{at, std::move(entry.key)}].Add(entry.type, std::move(entry.object));
    }
  }
  const View view = context_->ViewOf(scan->db, step.now).ForClients();
  const auto is_in_doubt = [&](const auto& key) {
    return key.second.pages() < scan->pages.size() && key.second.Type(view) != KeyType::kNone;
  };
  const bool was_lean = scan->lean && !std::exchange(scan->probes, false);
  const auto doubt = was_lean ? std::ranges::find_if(found, is_in_doubt) : found.end();
  if (doubt != found.end()) {
    next = std::max(doubt->first.first, scan->cursor);
    scan->probe = scan->probe * kProbeGrowth + 1;
    scan->lean = scan->probes = scan->probe < std::min(scan->count, kLongestProbe);
  }
  for (const auto& [place, listed] : found) {
    if (place.first >= next) break;
    const std::optional<KeyType> type = listed.Type(view);
    if (type == KeyType::kNone) continue;
    // A page may call a collection alive, while a later page lacks its flushed tombstone.
    const bool predates_flush =
        type != KeyType::kString && view.flushed_before != scan->flushed_before;
    // A replica that lists no conflict may have the write that has settled it.
    const bool may_be_settled = scan->conflicts && listed.pages() < scan->pages.size();
    CODE_PROBE_IF(context_, "quorum/listed-conflict-read-again", may_be_settled);
    if (!type || predates_flush || may_be_settled) scan->disputed.push_back(scan->keys.size());
    scan->keys.push_back({place.second, type ? *type : listed.LikelyType()});
  }
  scan->cursor = next;
  if (doubt == found.end() && next < CursorAfterSlot(scan->last_slot)) ++scan->full_pages;
}

bool RangeCoordinator::Advance(const NodeStep& step, Scan* scan) {
  MergePages(step, scan);
  const bool over = !SkipUncovered(scan);
  // Cursor 0 would tell the client that the scan is over.
  const bool late =
      scan->cursor > 0 && step.now.mono_us > scan->final_us - context_->timeouts.ReplicaUs();
  const bool enough = scan->keys.size() >= scan->count || scan->full_pages >= kMostFullPages;
  if (over || late || enough) {
    DisputedPage page{.client = scan->client,
                      .db = scan->db,
                      .r = scan->r,
                      .conflicts = scan->conflicts,
                      .late_us = scan->final_us - context_->timeouts.ReplicaUs(),
                      .after = context_->replica.disk().sequences().applied,
                      .page = {over ? 0 : scan->cursor, std::move(scan->keys)},
                      .disputed = std::move(scan->disputed)};
    if (!page.Advance(context_, step)) disputes_.push_back(std::move(page));
    return true;
  }
  AskRun(step, scan);
  return false;
}

void RangeCoordinator::OnScanResponse(const NodeStep& step, NodeId from,
                                      const ScanResponse& response) {
  const auto it = scans_.find(response.request);
  if (it == scans_.end() || response.failed) return;
  // The keys may have moved. The scan asks for the run again once this node knows the placement.
  if (response.placement > context_->placement()) return;
  Scan& scan = it->second;
  const auto known = std::any_of(scan.pages.begin(), scan.pages.end(),
                                 [&](const auto& page) { return page.first == from; });
  if (known) return;
  // If the page does not advance the cursor, the scan would ask for it forever.
  if (response.next <= scan.cursor || response.next > CursorAfterSlot(scan.last_slot)) {
    ++context_->counters.messages_bad;
    return;
  }
  LocalPage page;
  page.next = response.next;
  for (const ScanResponse::Entry& entry : response.entries) {
    auto object = DecodeObject(entry.object);
    if (!object) {
      ++context_->counters.messages_bad;
      return;
    }
    page.entries.push_back({std::string(entry.key), entry.type, *std::move(object)});
  }
  AddPage(step, response.request, from, std::move(page));
}

void RangeCoordinator::OnScanRequest(const NodeStep& step, NodeId from,
                                     const ScanRequest& request) {
  if (from != context_->self()) return AnswerScan(context_, step, from, request);
  if (!scans_.contains(request.request)) return;
  auto page = PageFor(context_, step, context_->self(), request);
  if (page) AddPage(step, request.request, context_->self(), *std::move(page));
}

void RangeCoordinator::AddPage(const NodeStep& step, uint64_t id, NodeId from, LocalPage&& page) {
  const auto it = scans_.find(id);
  Scan& scan = it->second;
  scan.pages.emplace_back(from, std::move(page));
  if (scan.pages.size() < scan.needed) return;
  Scan ready = std::move(scan);
  scans_.erase(it);
  while (ready.pages.size() >= ready.needed) {
    if (Advance(step, &ready)) return;
  }
  const uint64_t request = ready.request;
  scans_.emplace(request, std::move(ready));
}

void RangeCoordinator::Start(const NodeStep& step, uint64_t client,
                             const CountOperation& operation) {
  Count count;
  count.client = client;
  count.db = operation.db;
  count.whole = operation.whole;
  count.for_info = operation.for_info;
  if (count.for_info) count.content_us = step.now.mono_us + context_->timeouts.ReplicaUs() / 10;
  count.final_us = step.now.mono_us + context_->timeouts.ReplicaUs();
  if (operation.lists_databases) count.in_use.resize(context_->options.programs.databases);
  Begin(step, std::move(count));
}

// Every live replica of a partition counts its keys, and the median wins. A replica that missed
// writes has too few keys, and one that missed deletions has too many.
void RangeCoordinator::PlanCount(Count* count) const {
  const Ring& ring = *context_->ring;
  const std::optional<uint16_t> only = context_->state->settings.keys.SlotOfAll(count->db);
  count->first = only ? ring.PartitionOf(*only) : 0;
  count->said.resize(only ? 1 : ring.partition_count());
  for (uint32_t partition = count->first; partition < count->first + count->said.size();
       ++partition) {
    Count::Said& said = count->said[partition - count->first];
    const auto slot = static_cast<uint16_t>(ring.FirstSlot(partition));
    if (!count->whole && !Covers(partition)) {
      said.keys.push_back(0);
      continue;
    }
    for (const NodeId node : ring.Replicas(slot)) {
      if (node == context_->self()) {
        const KeyCount own = CountLocally(context_->replica, ring, count->db, partition);
        said.keys.push_back(own.keys);
        said.expiring.push_back(own.expiring);
      } else if (context_->liveness.IsAlive(node) ||
                 (!count->for_info && node == context_->homes.FirstLive(slot))) {
        count->waits_for[node].push_back(partition);
      }
    }
  }
}

void RangeCoordinator::PlanListOfDatabases(Count* count) const {
  for (const uint32_t db : DatabasesInUse(*context_)) count->in_use[db] = true;
  const Ring& ring = *context_->ring;
  for (uint32_t partition = 0; partition < ring.partition_count(); ++partition) {
    for (const NodeId node : ring.Replicas(ring.FirstSlot(partition))) {
      if (node != context_->self() && context_->liveness.IsAlive(node))
        count->waits_for.try_emplace(node);
    }
  }
}

void RangeCoordinator::Begin(const NodeStep& step, Count count) {
  count.said.clear();
  count.waits_for.clear();
  count.in_use.empty() ? PlanCount(&count) : PlanListOfDatabases(&count);
  const uint64_t id = next_id_++;
  for (const auto& [node, partitions] : count.waits_for) {
    std::string list;
    for (const uint32_t partition : partitions) PutVarint(&list, partition);
    step.Request(node, CountRequest{.request = id,
                                    .epoch = context_->epoch(),
                                    .db = count.db,
                                    .partitions = list,
                                    .expiring = count.for_info});
  }
  if (!count.waits_for.empty() || !Conclude(step, &count)) counts_.emplace(id, std::move(count));
}

bool RangeCoordinator::Conclude(const NodeStep& step, Count* count) {
  const auto median = [](auto& numbers) -> uint64_t {
    Sort(&numbers);
    return numbers.empty() ? 0 : numbers[numbers.size() / 2];
  };
  const bool is_last_try = count->waits_for.empty() || count->final_us <= step.now.mono_us;
  CountAnswer answer{.in_use = count->in_use};
  if (!count->waits_for.empty()) MarkDatabases({}, &answer.in_use);
  for (Count::Said& said : count->said) {
    if (said.keys.empty() && !(count->for_info && is_last_try)) return false;
    const uint64_t keys = median(said.keys);
    answer.keys += keys;
    answer.expiring += std::min(median(said.expiring), keys);
  }
  step.effects->answers.push_back({count->client, 0, answer});
  return true;
}

void RangeCoordinator::OnCountResponse(const NodeStep& step, NodeId from,
                                       const CountResponse& response) {
  const auto it = counts_.find(response.request);
  if (it == counts_.end()) return;
  Count& count = it->second;
  const auto waiting = count.waits_for.find(from);
  if (waiting == count.waits_for.end()) return;
  if (!count.in_use.empty()) MarkDatabases(response.counts, &count.in_use);
  Reader reader(response.counts);
  for (const auto numbers : {&Count::Said::keys, &Count::Said::expiring}) {
    for (const uint32_t partition : waiting->second) {
      const uint64_t number = reader.Varint();
      if (!reader.ok()) break;
      (count.said[partition - count.first].*numbers).push_back(number);
    }
  }
  count.waits_for.erase(waiting);
  count.is_early = count.is_early || response.was_early;
  if (!count.waits_for.empty()) return;
  if (count.is_early && !count.is_second && count.in_use.empty()) {
    count.is_second = true;
    count.final_us = step.now.mono_us + context_->timeouts.ReplicaUs();
    return Begin(step, std::move(counts_.extract(it).mapped()));
  }
  if (Conclude(step, &count)) counts_.erase(it);
}

// A count that waits for the lost node starts again without it, in the time that it has left. Each
// scan asks for its run again at once.
void RangeCoordinator::OnPeerLost(const NodeStep& step, NodeId peer) {
  std::vector<Count> again;
  for (auto it = counts_.begin(); it != counts_.end();) {
    if (!it->second.waits_for.contains(peer)) {
      ++it;
      continue;
    }
    again.push_back(std::move(it->second));
    it = counts_.erase(it);
  }
  for (Count& count : again) Begin(step, std::move(count));
  for (auto& [request, scan] : scans_) scan.retry_us = step.now.mono_us;
}

// Counts and scans ask again, because the replicas may have changed.
void RangeCoordinator::OnPlacementChanged(const NodeStep& step) {
  std::vector<Count> again;
  for (auto& [id, count] : counts_) again.push_back(std::move(count));
  counts_.clear();
  for (Count& count : again) Begin(step, std::move(count));
  for (auto& [request, scan] : scans_) scan.retry_us = step.now.mono_us;
}

void RangeCoordinator::Forgive(int64_t us) {
  for (auto& [id, count] : counts_) count.final_us += us;
  for (auto& [request, scan] : scans_) {
    scan.retry_us += us;
    scan.final_us += us;
  }
}

void RangeCoordinator::Tick(const NodeStep& step) {
  answers_.Tick(step);
  for (auto it = counts_.begin(); it != counts_.end();) {
    if (it->second.final_us > step.now.mono_us) {
      const bool is_content = it->second.content_us <= step.now.mono_us;
      if (is_content) it->second.content_us = INT64_MAX;
      it = is_content && Conclude(step, &it->second) ? counts_.erase(it) : std::next(it);
      continue;
    }
    for (const auto& [node, partitions] : it->second.waits_for) context_->liveness.Suspect(node);
    if (!Conclude(step, &it->second)) {
      ++context_->counters.no_quorum;
      step.effects->answers.push_back({it->second.client, 0, NoQuorum{'R', 1, 0}});
    }
    it = counts_.erase(it);
  }
  std::vector<Scan> again;
  for (auto it = scans_.begin(); it != scans_.end();) {
    Scan& scan = it->second;
    if (scan.final_us <= step.now.mono_us) {
      ++context_->counters.no_quorum;
      step.effects->answers.push_back(
          {scan.client, 0, NoQuorum{'R', scan.r, static_cast<uint8_t>(scan.pages.size())}});
      it = scans_.erase(it);
    } else if (scan.retry_us <= step.now.mono_us) {
      again.push_back(std::move(scan));
      it = scans_.erase(it);
    } else {
      ++it;
    }
  }
  for (Scan& scan : again) {
    AskRun(step, &scan);
    bool answered = false;
    while (!answered && scan.pages.size() >= scan.needed) answered = Advance(step, &scan);
    const uint64_t request = scan.request;
    if (!answered) scans_.emplace(request, std::move(scan));
  }
}

int64_t RangeCoordinator::NextDeadline() const {
  int64_t next = answers_.NextDeadline();
  for (const auto& [id, count] : counts_) next = std::min({next, count.final_us, count.content_us});
  for (const auto& [request, scan] : scans_) {
    next = std::min({next, scan.final_us, scan.retry_us});
  }
  return next;
}

}  // namespace cartwheel
