// Workspace: the keys that programs work on, with their changes so far. The node that runs programs
// adds the confirmed keys, runs the programs, and stores the changes. Programs of one run see the
// writes of earlier ones. Only the loop's thread.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/boxed.h"
#include "base/hash.h"
#include "base/random.h"
#include "base/recycled.h"
#include "base/status.h"
#include "base/work_meter.h"
#include "storage/cell.h"
#include "storage/collection/collection.h"
#include "storage/collection/liveness.h"
#include "storage/collection/patch.h"
#include "storage/key.h"
#include "storage/object.h"
#include "storage/sibling_copy.h"

namespace cartwheel {

class KeySource;

using Versions = std::vector<SiblingCopy>;

class Workspace {
 public:
  static constexpr Actor kNobody = {1, 1};
  // What only a key with siblings needs, or one whose context a program has shown.
  struct SiblingState {
    Boxed<Object> as_stored = {};  // before the entry's object was united, if that has changed it
    bool shows_dots = false;       // a context names dots of the entry's events
    Result<std::string> resolved = {};
    uint64_t resolved_inputs = 0;  // a hash of the values from which a resolver has made that
  };
  struct Entry {
    Key key;
    View view;      // the times that decide its liveness
    Object object;  // as it is stored, but with each number as one version
    // A program has given the key a value, which may be gone again. WATCH must notice that.
    bool had_value = false;
    // Once a program has written the key: its new versions, newest first. Empty: it is deleted.
    bool changed = false;
    Versions versions = {};
    // The programs' changes to elements, for the other replicas. `object` has them as well.
    Boxed<Events> events = {};
    std::unique_ptr<Collection> collection = {};  // the one that a program opened last
    uint64_t program = 0;                         // the last program that wrote the key
    size_t number = 0;                            // its index among all entries
    size_t undo = 0;                              // its index in undo_ for that program
    KeyUse use = {};                              // before these programs

    Bytes joined = {};        // the bytes of a chunked string, once a program has needed all
    bool is_excerpt = false;  // `object` has only the parts that the calls' words name

    // If set, the stored object is this, and `object` is empty.
    const Cell* cell = nullptr;
    Boxed<SiblingState> sibling_state = {};

    // The key's current type.
    KeyType type() const;
    // Gives a cell's entry its object.
    void Inflate() {
      if (cell != nullptr) DecodeCell();
    }
    void DecodeCell();
    void Reset();

    SiblingState& siblings();
    bool ShowsDots() const { return sibling_state && sibling_state->shows_dots; }
    // Turns the stored form of the object into the one that clients see (storage/shown.h).
    void Unite();
    // The way back, with the events since then.
    void Disunite();
  };

  Workspace();
  Workspace(Workspace&&) noexcept;
  Workspace& operator=(Workspace&&) noexcept;
  ~Workspace();

  // Adds a key that is not there yet.
  Entry& Add(const KeyName& key, const View& view);
  void Add(const KeyName& key, const View& view, Object&& object) {
    Add(key, view).object = std::move(object);
  }
  // nullptr when the key was not added, and the loader does not add it.
  Entry* Find(const KeyName& key) {
    Entry* const entry = FindLazily(key);
    if (entry != nullptr) entry->Inflate();
    return entry;
  }
  // The same for a caller that can use a cell.
  Entry* FindLazily(const KeyName& key) {
    const bool is_expected =
        expected_ != nullptr && key.bytes.data() == expected_key_.bytes.data() &&
        key.bytes.size() == expected_key_.bytes.size() && key.db == expected_key_.db;
    return is_expected ? expected_ : FindByName(key);
  }
  // Until Clear, that view of the entry's key stays valid. So finding it needs no comparison.
  void Expect(Entry* entry, const KeyName& key) {
    expected_ = entry;
    expected_key_ = key;
  }
  // Takes back the last Add.
  void RemoveLast();
  // The same without the loader.
  Entry* FindAdded(const KeyName& key);
  // Adds a key that a program names late, or returns false.
  using Loader = std::function<bool(const KeyName& key)>;
  void set_loader(Loader loader) { loader_ = std::move(loader); }
  // Only a home has one, and only for scripts.
  void set_key_source(std::shared_ptr<KeySource> source) { key_source_ = std::move(source); }
  KeySource* key_source() const { return key_source_.get(); }
  const Recycled<Entry>& entries() const { return entries_; }
  // For the next run.
  void Clear();
  // Closes the collections. After that the workspace may move.
  void Detach();

  // Between these two, all keys have View::ForClients, also those that the loader adds.
  void HideExpired();
  void ShowExpired();
  bool hides_expired() const { return own_views_.has_value(); }

  // Counts the work of the running program. Its caller sets the budget.
  WorkMeter* meter() { return &meter_; }
  // The program has given up, and must run again in slices (commands/sliced_call.h).
  bool needs_slices() const { return meter_.stopped() && !misses(); }
  // Whether a page was the reason.
  bool missed_page() const { return missed_page_; }
  void set_missed_page(bool missed) { missed_page_ = missed; }

  // Gives a key's events their first dot and their time, when a program begins to change its
  // elements. Without a minter the dots belong to kNobody, and the events must not leave this node.
  using Minter = std::function<Events(const Entry& entry)>;
  void set_minter(Minter minter) { minter_ = std::move(minter); }

  // Which writes the node's engine still accepts.
  enum class Room : uint8_t { kEnough, kForRemovals, kNone };
  void set_room(Room room) { room_ = room; }
  Room room() const { return room_; }

  // Strings of this length get chunks when they change in place. That needs a minter.
  void set_chunks_from(uint64_t bytes) { chunks_from_ = bytes; }
  uint64_t chunks_from() const { return chunks_from_; }

  // For commands that choose by chance: seeded by the node.
  void Seed(uint64_t seed) { chance_ = Random(seed); }
  Random* chance() { return &chance_; }

  // Call it before each program. With `may_fail`, Rollback can take back all its writes. It also
  // can after an interruption (storage/collection/interruption.h).
  void Begin(bool may_fail = true);
  // Marks a point between writes. Rollback(mark) takes back only the later writes.
  size_t SetMark();
  void Rollback(size_t mark = 0);

  // The values that the running program has left behind so far.
  size_t WrittenBytes() const;
  size_t CountValues() const;
  // The running program has changed at most this many keys.
  size_t CountTouched() const { return undo_.size(); }
  bool WroteSeveralKeys() {
    size_t keys = 0;
    if (undo_.size() > 1) ForEachWritten([&keys](const Entry*) { ++keys; });
    return keys > 1;
  }
  // Calls visit(Entry*) for each key that the running program has changed.
  template <typename Visit>
  void ForEachWritten(Visit visit) {
    for (const Undo& undo : undo_) {
      if (undo.entry->changed || (undo.next != 0 && undo.entry->events->next.counter != undo.next))
        visit(undo.entry);
    }
  }

  // Replaces all versions of the key.
  void Write(Entry* entry, Versions&& versions);
  // The collection of a key that holds this kind, or no live value.
  Collection& Read(Entry* entry, ElementKind kind);
  Collection& Change(Entry* entry, ElementKind kind);
  // Replaces all versions of the key by a chunked string.
  void Change(Entry* entry, const StringChange& change);

  // --- contexts for clients (commands/siblings/workspace_siblings.cc)
  // Call it before a client gets the object's context. It mints the versions that programs have
  // written, so that the context covers them.
  void ShowDots(Entry* entry, bool has_origins);
  // After ShowDots: a write with a context. Returns the client's next context.
  CausalContext PutSibling(Entry* entry, CausalContext given, Sibling&& put, bool replaces_all);
  // Rollback for a script that has failed. It may have leaked a context, so no other write may get
  // the dots in that. Returns whether it has changed a key to keep them from that.
  bool RollbackScript(size_t mark);

  // A program asked for a key that is not here. It must run again with that key.
  void NoteMissing(const KeyName& key);
  std::vector<Key> TakeMissing();  // each key once, in the order in which they were named
  bool misses() const { return !missing_.empty(); }

 private:
  // An entry's state before the running program, or before that program's last mark.
  struct Undo {
    Entry* entry;
    bool changed;
    Versions versions = {};
    uint64_t program;
    size_t undo;
    size_t sent_bytes;  // of the events until then
    uint64_t next = 0;  // the counter of the first dot since then, once elements change
    // Once elements change, there is a mark in their journal, or else these copies.
    std::optional<Journal::Mark> mark = {};
    Boxed<Object> object = {};
    Boxed<Events> events = {};
    Boxed<Object> as_stored = {};  // of the entry's SiblingState, once elements change
  };

  static size_t SentBytes(const Entry& entry);
  Entry* FindByName(const KeyName& key);
  Entry* Search(const KeyName& key);
  Undo* Save(Entry* entry);
  Events* BeginEvents(Entry* entry);
  // The same without a journal. It leaves the entry its versions.
  Events* BeginSiblingEvents(Entry* entry);

  struct HashName {
    size_t operator()(const KeyName& key) const { return Hash64(key.bytes, key.db); }
  };
  // Up to this many entries are searched one by one.
  static constexpr size_t kFew = 8;

  Recycled<Entry> entries_;
  absl::flat_hash_map<KeyName, Entry*, HashName>
      by_name_;            // of the first ones, if a search has needed it
  size_t named_ = 0;       // how many those are
  size_t last_found_ = 0;  // a command asks for its key several times
  Entry* expected_ = nullptr;
  KeyName expected_key_;
  std::vector<Undo> undo_;
  uint64_t program_ = 0;  // a mark begins a new one
  uint64_t begun_ = 0;    // `program_` at the last Begin
  bool may_fail_ = true;
  bool missed_page_ = false;
  Room room_ = Room::kEnough;
  uint64_t chunks_from_ = UINT64_MAX;
  Minter minter_;
  Loader loader_;
  std::shared_ptr<KeySource> key_source_;
  size_t loaded_bytes_ = 0;  // by loader_
  WorkMeter meter_;
  Random chance_{1};
  std::vector<Key> missing_;
  // After HideExpired: the entries' own views, by their numbers.
  std::optional<std::vector<View>> own_views_;
};

}  // namespace cartwheel
