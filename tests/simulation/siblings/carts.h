// Cart: one key that a few devices write with contexts. Each value is written once. The cart knows
// what each device has seen, so it can say which values no write was allowed to replace.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "base/random.h"
#include "cluster/api/client_op.h"

namespace cartwheel::sim {

// The values that DYN.GET would show.
std::set<std::string> ValuesOf(Object object);

class Cart {
 public:
  enum class Habit : uint8_t {
    kReads,        // a device reads now and then
    kReusesReply,  // it never reads, so its context grows
    kForgets,      // it deletes its own value, and begins again without a context
    kConditional,  // it writes with IFCURRENT
  };
  // What an answer belongs to.
  struct Request {
    size_t device = 0;
    bool reads = false;
    std::string value = {};   // of a put
    std::string token = {};   // of a conditional write
    bool is_neutral = false;  // an EXPIRE or APPEND
  };

  Cart(Key key, Habit habit, bool uses_programs)
      : key_(std::move(key)), habit_(habit), uses_programs_(uses_programs) {}

  const Key& key() const { return key_; }
  size_t requests() const { return requests_; }

  AnyOperation Draw(Random* random, Request* request);
  // Returns whether the request has succeeded.
  bool Take(const Request& request, const Answer& answer);

  // An acknowledged value that is missing, although no writer has seen it.
  std::optional<std::string> Lost(const std::set<std::string>& shown) const;
  // Whether two conditional writes with one context have succeeded, both without a fallback.
  bool has_two_winners() const { return has_two_winners_; }

 private:
  // A device has a token if the cart uses programs, and else a context.
  struct Device {
    CausalContext context;
    std::string token;
    std::set<std::string> seen;
    bool has_put = false;
  };

  AnyOperation Write(Device* device, const std::string& value) const;

  Key key_;
  Habit habit_;
  bool uses_programs_;
  size_t requests_ = 0;
  std::array<Device, 3> devices_;
  std::set<std::string> acknowledged_;
  std::set<std::string> replaceable_;
  std::set<std::string> winning_tokens_;
  bool has_two_winners_ = false;
};

}  // namespace cartwheel::sim
