// DocumentHistory: the writes of one JSON document or Bloom filter, and what a read must show.
//
// Each whole JSON.SET begins a *generation*, and writes its number into the document. Each write
// reads the key in the same EXEC, so it knows its generation. A write may be lost with its
// generation, and in no other way. A filter shows no generation, so it is held to its items only
// if nothing ends the key.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/random.h"
#include "cluster/api/client_op.h"

namespace cartwheel::sim {

class DocumentHistory {
 public:
  struct Setting {
    Key key;
    bool is_filter = false;
    bool has_buffers = false;  // the filter is large enough for them, and flushes them often
    bool is_deleted = false;   // clients delete the key, and let it expire
    bool may_vanish = false;   // by those, a flush or an eviction
  };
  // What a reply must show of the writes that were answered before its request.
  enum class Promise : uint8_t { kNothing, kSureWrites, kAllWrites };

  explicit DocumentHistory(Setting setting) : setting_(std::move(setting)) {}

  const Key& key() const { return setting_.key; }
  size_t size() const { return requests_.size(); }
  // Both add a request, whose number is the size before.
  decltype(ClientOp::operation) DrawRequest(Random* random);
  ProgramOperation Read() { return Add(Change::kNone, {}, {"exists", key().bytes}); }
  // Says what is wrong with a reply. A write is sure unless the promise is kNothing.
  std::optional<std::string> Judge(size_t number, const std::string& reply, Promise promise);

 private:
  enum class Change : uint8_t { kNone, kWhole, kInsertion, kRemoval, kIncrement };
  struct Request {
    Change change = Change::kNone;
    std::string text = {};              // that it inserts or removes
    size_t answered_before = SIZE_MAX;  // the number of the first request after its answer
    bool is_sure = false;
    int generation = -1;
  };

  ProgramOperation Add(Change change, std::string text, std::vector<std::string> words);
  ProgramOperation DrawChange(Random* random);
  static bool MustShow(const Request& write, size_t read, Promise promise);
  std::optional<std::string> JudgeDocument(size_t number, const std::string& text, Promise promise);
  std::optional<std::string> JudgeFilter(size_t number, const std::vector<std::string>& replies,
                                         Promise promise) const;

  Setting setting_;
  std::vector<Request> requests_;
};

}  // namespace cartwheel::sim
