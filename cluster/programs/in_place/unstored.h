// Unstored: what a round has read and written, until its peers have voted on it
// (docs/internals/votes.md). The Runner fills it. This node's records do not change before Store.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/recycled.h"
#include "cluster/messages/vote_messages.h"
#include "cluster/replica/taken_key.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class Unstored {
 public:
  // The round uses this version of the key.
  void NoteBase(const KeyRef& key, uint64_t hash, const CausalContext& context);
  void NoteBase(const KeyRef& key, uint64_t hash, const Cell& cell);
  // This node has merged a peer's copy with that context. Its own copy may not show that: it does
  // not take back a reaped or flushed version. Later bases cover it all the same.
  void NoteSeen(const Position& place, const CausalContext& context) { seen_[place].Join(context); }
  // The caller fills the result. It may then append a cell or an edit to `encoded`.
  OwnWrite* AddWrite(const KeyRef& key, uint64_t before);
  std::string* encoded() { return &bytes_; }
  // What the caller has appended since the last AddWrite.
  std::string_view LastEncoded() const { return EncodedOf(writes_.size() - 1); }

  const std::vector<Position>& places() const { return places_; }
  std::string_view bases() const { return bases_; }  // VoteRequest::bases
  // Calls visit(KeyName, const Position&) for each used key.
  template <typename Visit>
  void ForEachUsed(const Visit& visit) const {
    Reader in(bases_);
    for (const Position& place : places_) {
      const BaseOfKey base = BaseOfKey::Read(&in);
      visit(KeyName(static_cast<uint32_t>(base.db), base.key), place);
    }
  }

  size_t CountWrites() const { return writes_.size(); }
  KeyRef KeyOf(size_t write) const;
  uint64_t MarkOf(size_t write) const { return writes_[write].mark; }
  // An object whose merge has the write's effect.
  Object DeltaOf(size_t write) const;

  // Returns the sequence of the last write. After a failure, the other writes are stored.
  Result<uint64_t> Store(NodeContext* context, const Now& now);
  // For the round's next run. It keeps what NoteSeen has said.
  void Discard();
  void Clear();

 private:
  struct Write : OwnWrite {
    Position position;
    uint32_t db = 0;
    size_t begin = 0;  // of its key in `bytes_`. Its encoded form follows.
    size_t key_bytes = 0;

    void Reset();
  };

  std::string_view EncodedOf(size_t write) const;

  std::vector<Position> places_;
  std::string bases_;
  std::map<Position, CausalContext> seen_;
  Recycled<Write> writes_;
  std::string bytes_;
  CausalContext context_;  // of the cell in hand
  std::string room_;
};

}  // namespace cartwheel
