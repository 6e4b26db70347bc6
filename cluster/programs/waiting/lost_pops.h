// LostPops puts back the elements of blocking pops whose clients never got their answer. If it
// lacks a pop's reply, it keeps asking the witnesses for the receipt. The reply in the receipt
// lists the elements. cluster/shared/witness.h defines witness, name and receipt.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/api/client_op.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class LostPops {
 public:
  static constexpr size_t kMostPops = 16 << 10;

  explicit LostPops(NodeContext* context) : context_(context) {}

  // A keeper's pops can wait, so they get only half of the list. This node's own cannot.
  size_t RoomForKept() const { return kMostPops / 2 - std::min(kMostPops / 2, pops_.size()); }
  // Ignores the program unless it takes elements away. Also ignores it if the list is full.
  void Add(uint64_t name, const Key& key, std::string_view call, const Now& now);
  // The pop had this reply, so the next Tick can put its elements back.
  void Found(uint64_t name, std::string_view reply, const Now& now);
  void Hear(NodeId from, const InquiryResponse& response, const Now& now);

  bool HasAnyIn(uint32_t db) const {
    return std::ranges::any_of(pops_, [db](const auto& pop) { return pop.second.key.db == db; });
  }
  int64_t NextDeadline() const { return due_us_; }
  // Returns the programs that put elements back, by the names of their pops.
  std::vector<std::pair<uint64_t, ProgramOperation>> Tick(const NodeStep& step);
  // A program that puts elements back has ended. Unless it has run, Tick returns it again.
  void OnPutBack(uint64_t name, const decltype(Answer::result)& result);

 private:
  static constexpr int64_t kAskEveryUs = 1'000'000;
  static constexpr int64_t kLongestUs = 600'000'000;
  // This node forgets a pop when all nodes of the slot have answered this often without a receipt.
  static constexpr int kMostInVain = 5;
  // Each try with an unknown outcome may have made a duplicate. So the pauses grow, up to this.
  static constexpr int64_t kLongestPauseUs = 8'000'000;

  struct Pop {
    Key key;
    std::string call;  // the pop; after Found, the program that puts the elements back
    int64_t until_us = 0;
    int in_vain = 0;
    int64_t tried_us = 0;
    int64_t pause_us = 0;
    bool is_found = false;
    bool goes_back = false;  // the program that puts the elements back is under way
  };

  NodeContext* context_;
  std::map<uint64_t, Pop> pops_;
  std::vector<NodeId> heard_;  // nodes that have answered since this node last asked
  int64_t due_us_ = INT64_MAX;
};

}  // namespace cartwheel
