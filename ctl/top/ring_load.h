// RingLoad adds up what the nodes have done between two samples each. All figures are per second.
// It asks no node, and prints nothing. console/load.js has the same rules. One thread.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "ctl/top/node_sample.h"

namespace cartwheel::ctl {

struct KeyLoad {
  std::string key;
  double bytes = 0;    // of requests and replies
  double time_us = 0;  // includes the wait for replicas
};

struct ClientLoad {
  std::string name;
  std::string address;
  std::string user;
  std::string node;
  double commands = 0;
  double bytes_in = 0;
  double bytes_out = 0;
};

struct CommandLoad {
  std::string name;
  double calls = 0;
  double time_us = 0;  // includes the wait for replicas
};

struct NodeLoad {
  std::string address;
  double commands = 0;
  double bytes_in = 0;
  double bytes_out = 0;
  double hits = 0;
  double misses = 0;
  double evictions = 0;
};

struct SlowEntry {
  std::string node;
  int64_t time_s = 0;  // since 1970
  int64_t duration_us = 0;
  std::string command;
  std::string client;
};

class RingLoad {
 public:
  static constexpr size_t kMostRows = 10;

  void Add(const std::string& node, const NodeSample& first, const NodeSample& last);
  // Says what the figures lack of this node.
  void AddGap(const std::string& node, const std::string& gap);

  // The keys with the most traffic come first. The second half has those of the others that have
  // taken the most time.
  std::vector<KeyLoad> Keys() const;
  // Each has the busiest first. Only Nodes has more than kMostRows.
  std::vector<ClientLoad> Clients() const;
  std::vector<CommandLoad> Commands() const;
  std::vector<NodeLoad> Nodes() const;
  // The newest first.
  std::vector<SlowEntry> SlowLog() const;
  // A line for each kind of gap, with its nodes.
  std::vector<std::string> Gaps() const;
  // Whether any node has told anything.
  bool has_figures() const { return has_figures_; }

 private:
  void AddKeys(const std::string& node, const NodeSample& first, const NodeSample& last);
  void AddClients(const std::string& node, const NodeSample& first, const NodeSample& last);
  void AddInfo(const std::string& node, const NodeSample& first, const NodeSample& last);
  void AddSlowLog(const std::string& node, const Reply& entries);

  std::map<std::string, KeyLoad> keys_;
  std::vector<ClientLoad> clients_;
  std::map<std::string, CommandLoad> commands_;
  std::vector<NodeLoad> nodes_;
  std::vector<SlowEntry> slow_log_;
  std::map<std::string, std::vector<std::string>> gaps_;
  bool has_figures_ = false;
};

}  // namespace cartwheel::ctl
