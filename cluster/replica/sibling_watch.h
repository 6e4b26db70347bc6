// SiblingWatch looks at each object with several siblings that a replica stores. It counts and
// notes the keys that come into conflict, and those that have too many versions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/api/status_counters.h"
#include "cluster/replica/versions.h"
#include "storage/engine.h"
#include "storage/key.h"

namespace cartwheel {

class SiblingWatch {
 public:
  struct Many {
    std::string key;
    size_t versions;
  };

  SiblingWatch(StorageEngine* engine, StatusCounters* counters, uint32_t siblings_warn)
      : engine_(engine), counters_(counters), siblings_warn_(siblings_warn) {}

  // Call it before the object replaces the key's record.
  void OnStoring(const KeyRef& key, const Object& object);

  bool has_news() const { return has_news_; }
  struct News {
    std::vector<Key> conflicts;
    std::optional<Many> many;  // the last key that had more versions than siblings-warn
  };
  News TakeNews() {
    has_news_ = false;
    return std::exchange(news_, {});
  }

 private:
  bool WasInConflict(const Position& position) const;

  StorageEngine* engine_;
  StatusCounters* counters_;
  uint32_t siblings_warn_;
  bool has_news_ = false;
  News news_;
};

}  // namespace cartwheel
