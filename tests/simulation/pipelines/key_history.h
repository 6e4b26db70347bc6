// KeyHistory judges the reads of a string that only one connection uses. Each SET and APPEND writes
// a number of its own and a comma, so a value such as "3,4,7," lists the writes that have made it.
// The history gets the commands in the connection's order.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace cartwheel::sim {

// What a read must show of the acknowledged writes before it.
enum class ReadPromise : uint8_t {
  kNothing,
  kLatestOrMiss,  // as kAll, but a cache may have evicted the key at any time
  kAll,           // all in their order, unless a write of the key has an unknown outcome
  kStrict,        // the same also beside such writes
};

class KeyHistory {
 public:
  void NoteWrite(const std::string& text, bool replaces, bool is_acknowledged);
  // Says what is wrong with the value. With any promise, it may show no later write, none
  // twice, and no acknowledged write behind a later one.
  std::optional<std::string> Judge(std::string_view value, ReadPromise promise) const;

 private:
  struct Write {
    size_t number = 0;  // in the connection's order
    bool replaces = false;
    bool is_acknowledged = false;
  };

  std::map<std::string, Write> writes_;  // by their texts
  std::string expected_;                 // the value that the acknowledged writes alone make
  bool has_unknown_ = false;
};

}  // namespace cartwheel::sim
