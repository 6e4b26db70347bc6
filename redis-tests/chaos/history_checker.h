// HistoryChecker: checks one key's history from outside. It has the rules of
// tests/simulation/checks/checker.h, which sees every image that a replica stores. This checker
// sees only the clients. It knows a dot only if an answer or DYN.SIBLINGS showed it. It never knows
// which writes a plain write covers. So a plain write may cover any write that may have been minted
// before it.
//
// The rules:
//   - The answer to a DYN.PUT or DYN.DEL is the given context plus exactly one new dot. The answer
//     to a long context may also name versions that were replaced.
//   - A dot has one value. Every value comes from a client's write.
//   - A read has seen every write that was acknowledged before it began. It shows nothing that such
//     a write covered. A DEL covers all of those writes.
//   - This rule is for a key that only one client uses, and only with plain commands. A GET after
//     an acknowledged SET shows that SET's value or a later one. It may also show a write of the
//     same millisecond, or of unknown outcome.
//   - At the end, each acknowledged write is present, or a present write covers it, directly or
//     through other writes. No covered write is back.
//
// If two nodes minted a write, it has two dots, and either identifies it. If only one dot was
// covered, the write may stay under the other (docs/internals/versions.md). The checker counts
// such a return, but not as a violation.
//
// The two rules for reads rest on R + W > N. They apply only if the quorums are known to consist of
// the key's N replicas. If fallbacks may have stood in, the checker counts a stale read, but not as
// a violation.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "redis-tests/chaos/history.h"

namespace cartwheel::chaos {

enum class Fault : uint8_t { kLost, kResurrected, kInvented, kTwoValues, kStale, kWrongAnswer };
inline constexpr const char* kFaultNames[] = {"lost",       "resurrected", "invented",
                                              "two-values", "stale-read",  "wrong-answer"};

struct Violation {
  Fault fault;
  std::string what;
};

struct Verdict {
  std::vector<Violation> violations;
  uint64_t returned_twins = 0;
  uint64_t certain_reads = 0;  // reads that had to keep the rules
  uint64_t stale_reads = 0;    // reads that were exempt from the rules and broke them
};

class HistoryChecker {
 public:
  HistoryChecker(const KeyHistory& history, const FinalState& final_state);

  Verdict Check();

 private:
  // A write's state at the end. To explain the final state, the write must have been minted by
  // `latest_us`.
  struct Standing {
    std::vector<Dot> dots;  // the known dots; several if it was minted more than once
    bool safe = false;
    int64_t latest_us = 0;
  };
  // Safe writes cover exactly the dots of their contexts, and all writes minted up to these times.
  struct Cover {
    CausalContext dots;
    int64_t plain_until_us = INT64_MIN;
    int64_t context_until_us = INT64_MIN;  // by contexts, for writes whose dots nobody saw
  };

  // The dots that acknowledged writes stored and covered before a given time. `since` selects which
  // of a write's times counts.
  class Past {
   public:
    Past(const KeyHistory& history, int64_t Write::*since);
    void MoveTo(int64_t us);

    int64_t Write::*const since;
    CausalContext written;
    CausalContext covered;

   private:
    std::vector<const Write*> writes_;
    size_t next_ = 0;
  };

  void Fail(Fault fault, std::string what);
  std::string Describe(size_t write) const;
  bool WasContended(size_t index) const;
  void LearnAnswer(size_t write);
  void LearnLongAnswer(size_t write);
  bool MayBeReplaced(size_t write, int64_t by_us) const;
  void LearnSibling(const SeenSibling& sibling, const std::string& where);
  void LearnValue(const std::string& value, const std::string& where);
  void CheckReads();
  void CheckRead(const Read& read, const Past& promised, const Past& all);
  // Returns why the read is stale, given `past`. Returns nothing if it is not stale.
  std::optional<std::string> StaleIn(const Read& read, const Past& past) const;
  std::optional<std::string> StalePlain(const Read& read, int64_t Write::*since) const;
  void CheckResurrected();
  void CheckReturnAfterDelete(const SeenSibling& sibling, size_t write);
  void CheckLost();
  bool AnyDotIn(size_t write, const CausalContext& context) const;
  bool MayBeThere(size_t write) const;
  bool ExplainedBy(const Cover& cover, size_t write, int64_t* latest_us) const;
  void AddTo(Cover* cover, size_t write) const;

  const KeyHistory& history_;
  const FinalState& final_;
  std::map<std::string, size_t> by_value_;
  std::map<Dot, std::string> values_;  // empty: deleted
  std::map<Dot, size_t> writes_by_dot_;
  std::vector<Standing> standings_;
  Verdict verdict_;
};

}  // namespace cartwheel::chaos
