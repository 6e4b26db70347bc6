// HeldAnswers keeps answers back that this site has given already, until other sites have done
// their part. Nothing else waits meanwhile.
//   - A write with DYN.QUORUM SITES waits for the queues of the node that has spread it, or for
//     the followers of a strict database's home. If it has changed nothing, a replica first sends
//     its keys again (cluster/sites/unchanged_keys.h).
//   - DYN.REPAIR waits for a comparison with each site that answers.
//   - DYN.SITES HOME waits until its database is open again.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/sites/link/link.h"
#include "cluster/strict/databases.h"

namespace cartwheel::sites {

class HeldAnswers {
 public:
  HeldAnswers(NodeContext* context, Links* links, strict::Databases* strict)
      : context_(context), links_(links), strict_(strict) {}

  // Call it just before the operation begins. Returns false after it has refused the operation.
  bool Note(const NodeStep& step, const ClientOp& op);
  // The operation goes to another site after all. Returns its ClientOp::sites, if that is noted.
  uint8_t Forget(uint64_t client);
  // Takes the answers of the noted operations out of the effects.
  void Collect(const NodeStep& step);

  void OnRequest(const NodeStep& step, NodeId from, const SitesRequest& request);
  void OnResponse(const NodeStep& step, NodeId from, const SitesResponse& response);
  // Adds the DELs that have changed nothing and wait for that peer to *again. They must begin anew.
  void OnPeerLost(NodeId peer, std::vector<ClientOp>* again);
  // Gives the answers that need wait no longer.
  void Release(const NodeStep& step);
  int64_t NextDeadline() const { return next_us_; }
  // Whether a client of any node waits to hear of this node's writes.
  bool OwesReports() const { return !spreads_.empty(); }

 private:
  struct Held {
    enum class Kind : uint8_t { kWrite, kRepair, kHome } kind = Kind::kWrite;
    int64_t began_us = 0;
    uint8_t sites = 0;                         // kWrite
    uint32_t db = 0;                           // kHome, kWrite
    std::map<uint8_t, uint64_t> demands = {};  // kRepair: by site
    Answer answer = {};
    int64_t until_us = INT64_MAX;
    std::string site = {};                  // kHome
    std::optional<uint8_t> confirmed = {};  // kWrite: by so many sites
    // kWrite: of a DEL or a program, which may change nothing.
    std::optional<Key> key = {};
    Bytes call = {};
    uint8_t r = 0;  // of a plain DEL
    uint8_t w = 0;  // likewise
    // kWrite: these nodes have yet to confirm the sites. Invariant: not empty until `confirmed`.
    std::vector<NodeId> asked = {};
  };
  // This node has spread the writes of that time.
  struct Spread {
    NodeId asker = 0;
    uint64_t request = 0;
    uint8_t sites = 0;
    int64_t from_us = 0;
    int64_t to_us = 0;
    uint32_t db = 0;
    bool is_strict = false;
    std::optional<strict::Proof> proof = {};
  };

  void Hold(const NodeStep& step, Held held);
  void AskSpreaders(const NodeStep& step, uint64_t request, Held* held);
  void Serve(const NodeStep& step, NodeId from, const SitesRequest& request);
  void Confirm(const NodeStep& step, NodeId asker, const SitesResponse& response);
  void NoteResponse(NodeId from, const SitesResponse& response);
  NodeId SpreaderOf(const Held& held) const;
  void Await(const NodeStep& step, Spread spread);
  // The sites that have the writes, and those that may yet get them.
  std::pair<uint8_t, int> Count(const Spread& spread) const;
  // Returns whether the wait is over.
  bool Report(const NodeStep& step, const Spread& spread);
  bool Ends(const NodeStep& step, Held* held) const;
  bool HasRepaired(Held* held) const;

  NodeContext* context_;
  Links* links_;
  strict::Databases* strict_;
  std::map<uint64_t, Held> noted_;  // by client
  std::map<uint64_t, Held> held_;   // by request
  std::vector<Spread> spreads_;
  int64_t next_us_ = INT64_MAX;
};

}  // namespace cartwheel::sites
