// Sentinels: the Redis Sentinels that know where an import's source is. The user names one, and it
// names the others, so the master is still found after that one has died with it. The main thread.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/status.h"
#include "ctl/copying/source.h"
#include "ctl/frame/connection.h"

namespace cartwheel::ctl {

class Sentinels {
 public:
  // `given` has the login of the master. Without a `name`, it may turn out to be no Sentinel.
  Sentinels(Endpoint given, std::string name);

  // Source::Discover of the master. If the given server is no Sentinel, that server is the source.
  Result<Source> Discover(const Source* earlier = nullptr);
  bool are_used() const { return !name_.empty(); }

  // Fails with ErrorCode::kIo if a Sentinel names another master. It asks only until one answers,
  // and passes if none does.
  Result<void> CheckUnchanged(const Endpoint& master);
  // The same, but it asks all. It also fails if none answers, or while a failover is under way.
  Result<void> Confirm(const Endpoint& master);

 private:
  struct Answer {
    Endpoint master;
    uint64_t epoch = 0;  // each failover raises it
    bool fails_over = false;
  };
  enum class Whom : uint8_t { kFirstThatAnswers, kAll };

  Result<std::unique_ptr<Connection>> Open(const Endpoint& sentinel) const;
  Result<void> TakeOnlyName(const Reply& masters);
  Result<Answer> AskOne(const Endpoint& sentinel);
  // Returns the answer with the highest epoch. It `fails_over` if any does.
  Result<Answer> Ask(Whom whom);
  Result<void> CheckIsMaster(const Endpoint& master) const;
  Result<void> CheckSame(const Answer& answer, const Endpoint& master) const;

  const Endpoint given_;
  std::string name_;
  std::vector<Endpoint> known_;  // the first one has given the latest answer
};

}  // namespace cartwheel::ctl
