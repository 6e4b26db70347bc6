// RangeCoordinator runs the operations over the whole ring: SCAN's pages and DBSIZE's counts. It
// asks the nodes that hold the keys, and combines their answers. Few are in flight at a time.
#pragma once

#include <absl/container/inlined_vector.h>
#include <absl/functional/function_ref.h>

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "cluster/api/client_op.h"
#include "cluster/messages/messages.h"
#include "cluster/quorum/ranges/count_answers.h"
#include "cluster/quorum/ranges/disputed_page.h"
#include "cluster/quorum/ranges/local_keys.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class RangeCoordinator {
 public:
  explicit RangeCoordinator(NodeContext* context)
      : context_(context),
        answers_(context),
        next_id_(1 + context->random.Below(uint64_t{1} << 48)) {}

  void Start(const NodeStep& step, uint64_t client, const ScanOperation& operation);
  void Start(const NodeStep& step, uint64_t client, const CountOperation& operation);
  using StartRead = absl::FunctionRef<void(uint64_t client, ReadOperation&& read)>;
  // Starts the new KeyQuestions, and hands them the answers of this step.
  void ServeQuestions(const NodeStep& step, StartRead start_read);

  // This node's side of its peers' counts. It gets its ticks from here.
  CountAnswers& answers() { return answers_; }
  // `from` is this node if its own page has waited for the disk.
  void OnScanRequest(const NodeStep& step, NodeId from, const ScanRequest& request);
  void OnScanResponse(const NodeStep& step, NodeId from, const ScanResponse& response);
  void OnCountResponse(const NodeStep& step, NodeId from, const CountResponse& response);
  void OnPeerLost(const NodeStep& step, NodeId peer);
  void OnPlacementChanged(const NodeStep& step);
  void Tick(const NodeStep& step);
  // This node was paused for `us`.
  void Forgive(int64_t us);
  int64_t NextDeadline() const;

 private:
  // One page of SCAN. It finds a run of slots that R live replicas share, and asks those replicas.
  // Then it continues with the next run, until the page is full.
  struct Scan {
    uint64_t client = 0;
    uint32_t db = 0;
    uint64_t cursor = 0;
    uint16_t end_slot = kSlotCount - 1;  // the last slot that may hold wanted keys
    uint32_t count = 0;
    int full_pages = 0;   // pages that ended within their run of slots
    bool lean = false;    // ScanRequest::lean
    uint32_t probe = 0;   // the live keys of the last whole page that settled a doubt
    bool probes = false;  // the page under way is such a one
    bool whole = false;
    bool conflicts = false;
    uint8_t r = 0;
    int64_t retry_us = 0;  // when to ask other replicas for the run
    int64_t final_us = 0;
    uint64_t request = 0;  // the id for the run under way
    uint16_t last_slot = 0;
    size_t needed = 1;  // how many pages this run needs
    size_t asked = 0;
    uint64_t flushed_before = 0;  // when the run was asked for
    std::vector<std::pair<NodeId, LocalPage>> pages;
    std::vector<ScanAnswer::Found> keys;
    std::vector<size_t> disputed;  // DisputedPage::disputed
  };
  struct Count {
    uint64_t client = 0;
    uint32_t db = 0;
    bool whole = false;
    int64_t final_us = 0;
    bool for_info = false;
    int64_t content_us = INT64_MAX;  // at this time, one count of each partition is enough
    bool is_early = false;           // CountResponse::was_early, of any peer
    bool is_second = false;
    // The counts of a partition's replicas.
    struct Said {
      absl::InlinedVector<uint64_t, 3> keys;
      absl::InlinedVector<uint64_t, 3> expiring;
    };
    uint32_t first = 0;      // the first partition that may hold keys of the db
    std::vector<Said> said;  // from that partition on
    std::map<NodeId, std::vector<uint32_t>> waits_for;  // the partitions that each node must count
    std::vector<bool> in_use;  // by database; empty unless the count only lists databases
  };

  // After this many pages, a scan answers with its keys so far. This bounds a scan over many dead
  // keys, as after FLUSHDB. If this node's own copy is enough, it reads all of these pages in one
  // step.
  static constexpr int kMostFullPages = 8;

  void AskRun(const NodeStep& step, Scan* scan);
  bool Covers(uint32_t partition) const;
  // Moves the cursor to a slot that this node covers. Returns false if none is left.
  bool SkipUncovered(Scan* scan) const;
  std::vector<NodeId> ChooseRun(Scan* scan) const;
  void PlanCount(Count* count) const;
  void PlanListOfDatabases(Count* count) const;
  void Begin(const NodeStep& step, Count count);
  // If every partition has a count, answers the client and returns true.
  bool Conclude(const NodeStep& step, Count* count);
  // Returns true if the page is complete. The caller may then erase the scan.
  bool Advance(const NodeStep& step, Scan* scan);
  void AddPage(const NodeStep& step, uint64_t id, NodeId from, LocalPage&& page);
  void MergePages(const NodeStep& step, Scan* scan);

  NodeContext* context_;
  CountAnswers answers_;
  // Starts at random, so that answers to an earlier run of this node match no request.
  uint64_t next_id_;
  std::map<uint64_t, Scan> scans_;      // by request id
  std::map<uint64_t, Count> counts_;    // by request id
  std::vector<DisputedPage> disputes_;  // each waits for one of the KeyQuestions
};

}  // namespace cartwheel
