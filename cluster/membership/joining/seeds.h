// Seeds: the addresses where a node looks for its ring, and their last answers (Dynamo, section
// 4.8.2). It knows the rule that lets one of several fresh nodes found the ring. It sends nothing.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "cluster/membership/control_messages.h"
#include "cluster/ring/node_options.h"

namespace cartwheel {

class Seeds {
 public:
  explicit Seeds(const NodeOptions& options);

  // A probe of this address came back to this node.
  void NoteSelf(std::string_view address);
  void NoteAnswer(int64_t mono_us, NodeId from, const SeedAnswer& answer);

  // Whether this node is the first of its own seeds.
  bool IsFirst() const { return !seeds_.empty() && seeds_.front().self; }
  // The seeds without this node.
  std::vector<Address> Others() const;
  // A random seed, or nothing if the choice is this node.
  std::optional<Address> Pick(Random* random) const;
  // If this node may found a ring now, returns the reason for the log.
  std::optional<std::string_view> WhyFound(int64_t mono_us);
  // One text for each other seed, such as "10.0.0.1:7000 (no answer)".
  std::vector<std::string> Describe(int64_t mono_us) const;

 private:
  // A seed may be this node. Its address shows that, or a probe that comes back.
  struct Seed {
    Address address;
    bool self = false;
    bool fresh = false;  // it had no ring at answered_us
    int64_t answered_us = INT64_MIN;
    NodeId node = 0;
    bool candidate = false;

    bool HasAnsweredLately(int64_t mono_us) const;
  };

  Seed* Find(std::string_view address);

  const NodeId self_;
  std::vector<Seed> seeds_;
  int64_t defer_until_us_ = INT64_MAX;  // another fresh node may found the ring until then
};

}  // namespace cartwheel
