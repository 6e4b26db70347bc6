// Catalog: this node's indexes, one for each definition of the ring. It reads the definitions by
// quorum whenever it hears of another version. One read runs at a time, so none overtakes a later.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/search/kept_index.h"
#include "cluster/search/prefix_table.h"
#include "cluster/strict/databases.h"

namespace cartwheel::searching {

// IndexDefinition::stored, by database and name.
using Definitions = std::map<Key, std::string>;

inline Key KeyOfDefinitions() { return {kLibrariesDb, std::string(kIndexesKey)}; }
// With `only`, it leaves out all others. Returns nothing if a page is lost.
std::optional<Definitions> DefinitionsIn(const Turn& turn, Object* object, const Key* only);
// Starts a command on their hash, with the R and W of that operation.
Pending StartOnDefinitions(Turn* turn, const SearchOperation& operation,
                           const std::vector<std::string>& words);

class Catalog final : private RecordWatcher {
 public:
  Catalog(NodeContext* context, const strict::Databases* strict)
      : context_(context), strict_(strict) {}
  ~Catalog() { context_->replica.set_watcher(nullptr); }
  Catalog(const Catalog&) = delete;
  Catalog& operator=(const Catalog&) = delete;

  // A replica of the definitions tells its site their version, once a second.
  void Tick(const NodeStep& step);
  void OnVersion(uint64_t version);
  // Asks for a new read. With `tells`, the site hears of its version. Returns the value of reads()
  // after that read.
  uint64_t Refresh(bool tells);
  uint64_t reads() const { return reads_; }
  // Unless `is_searched`, expiries and flushes may wait for a second.
  void Work(Turn* turn, bool is_searched);

  bool IsIdle() const { return indexes_.empty() && retired_.empty() && !wants_read_ && !read_; }
  KeptIndex* Find(const Key& name);
  const std::vector<KeptIndex*>& temporary() const { return temporary_; }
  void NoteUse(const Key& name, int64_t mono_us);
  std::vector<LocalIndexStatus> Status() const;

 private:
  void OnChange(const KeyRef& key) override;
  void OnDrop(const Position& position) override;
  void Tell(const NodeStep& step, uint64_t version) const;
  void Read(Turn* turn);
  void NoteDue(KeptIndex* index);
  void KeepIndexes(Turn* turn, bool keeps_all);
  void Adopt(const Definitions& definitions, bool are_inherited, int64_t mono_us);
  View ViewOf(uint32_t db, const Now& now) const;

  NodeContext* const context_;
  const strict::Databases* const strict_;
  RetiredIndexes retired_;
  std::map<Key, KeptIndex> indexes_;
  PrefixTable<KeptIndex*> prefixes_;
  std::vector<KeptIndex*> temporary_;
  // The indexes that may have work, each once. One that has had a slice goes to the end.
  std::vector<KeptIndex*> due_;
  bool are_all_due_ = false;
  uint64_t bytes_ = 0;    // of all indexes
  uint64_t version_ = 0;  // the VersionHash of the last read
  Pending read_;
  uint64_t reads_ = 0;       // that have ended
  uint64_t told_reads_ = 0;  // the site hears of the reads up to this one
  bool wants_read_ = false;
  int64_t began_ms_ = INT64_MAX;  // the wall time of the first tick
  int64_t look_us_ = 0;
  int quiet_looks_ = 0;  // since the last news of a version
};

}  // namespace cartwheel::searching
