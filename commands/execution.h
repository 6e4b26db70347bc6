// Execution: one run of a command's program. The program reads its words and its keys, writes keys,
// and writes its reply. It knows nothing of nodes, quorums or sockets, and never waits.
//
//   void StrLen(Execution& x) {
//     const auto string = x.GetString(x.Key(1));
//     x.reply().Integer(string ? static_cast<int64_t>(string->size) : 0);
//   }
//
//   void SAdd(Execution& x) {
//     Collection& set = x.Open(x.Key(1), ElementKind::kSet);
//     const size_t before = set.Count();
//     for (const std::string_view member : x.words().subspan(2)) {
//       if (!set.Has(member)) set.Put(member);
//     }
//     x.reply().Integer(set.Count() - before);
//   }
//
// A program need not check the type of its keys. If a key has another type, the reply becomes
// WRONGTYPE. From then on the program has no effect, and keys read as if they had no value.
//
// A program may name keys late. A key that the workspace lacks reads as if it had no value. The
// home then takes the run back, fetches the key, and runs the program again from its start. A
// program checks all of its words before it writes. So a program that fails has written nothing.
#pragma once

#include <absl/container/inlined_vector.h>

#include <cstdint>
#include <initializer_list>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/boxed.h"
#include "base/feature.h"
#include "commands/command_row.h"
#include "commands/notification.h"
#include "commands/value_options.h"
#include "commands/workspace.h"
#include "protocol/reply_writer.h"
#include "values/index_range.h"

namespace cartwheel {

class ScriptEngine;
class SiblingHost;
class WorkSum;

// Settings of the node that runs the programs.
struct ProgramSettings {
  uint64_t max_value_bytes = 512ULL << 20;  // proto-max-bulk-len
  uint64_t max_key_bytes = 1ULL << 30;      // object-max-bytes
  uint64_t max_write_bytes = UINT64_MAX;    // of a key or a program, under maxmemory
  ValueOptions values = {};
  uint32_t siblings_max = 100;
  uint32_t databases = 16;
  int64_t busy_reply_threshold_ms = 5000;
  bool in_memory = false;    // the memory engine runs, which knows when a key was used
  bool counts_uses = false;  // and how often: the policy is an LFU one
  bool has_imports = false;  // so the workspace may have keys whose clock stands
  // A program may do this much work in one piece (base/work_meter.h). A longer program runs in
  // slices.
  uint64_t inline_work = 5'000'000;
  uint64_t slice_work = 1'000'000;
  uint32_t level = kHighestLevel;    // the ring's feature level
  std::optional<uint8_t> site = {};  // the number of the node's site, if the ring has several
  ScriptEngine* scripts = nullptr;   // of the node; without one there are no scripts
  PageCache* pages = nullptr;        // of the node, if it has any
  SiblingHost* siblings = nullptr;   // of the node; without one, no contexts and no resolvers
  WorkSum* work_sum = nullptr;       // of the node; without one, each program gets `inline_work`
};

inline constexpr std::string_view kPastMemoryShare =
    "OOM the command, key or transaction is too large for this 'maxmemory'";

inline constexpr std::string_view kLostPageError =
    "BUSY a part of this key is damaged on the node's disk: nothing is written, try again";

// The error for a write without room. These are Redis's texts, because clients recognize them.
constexpr std::string_view NoRoomError(bool in_memory) {
  return in_memory ? "OOM command not allowed when used memory > 'maxmemory'."
                   : "MISCONF Errors writing to the disk: No space left on device";
}

// A message to subscribers of keyspace events.
struct KeyspaceEvent {
  Key key;
  std::string name;
  uint32_t event_class = 0;  // a Notification

  bool operator==(const KeyspaceEvent&) const = default;
};

// Why a script's user may not run a command.
struct ScriptDenial {
  std::string error;
  std::string_view reason = {};  // for ACL LOG; empty: it has no entry there
  std::string_view object = {};
};

// A message of PUBLISH or SPUBLISH in a script.
struct ScriptMessage {
  bool sharded = false;
  std::string channel;
  std::string text;

  bool operator==(const ScriptMessage&) const = default;
};

// A program has found nothing, has written nothing, and its client waits (Execution::Wait). The
// program runs again from its start when one of the keys may have something for it.
struct Waiting {
  // The type that a key must get. kNone: the program runs again at every change of a key, and when
  // the key is gone. kStream: it runs again when its group has a new entry, or is gone.
  KeyType type = KeyType::kNone;
  // Of XREADGROUP with CLAIM, else 0: it also runs again after this time, and after an XNACK.
  uint32_t retry_ms = 0;
  std::vector<Key> keys;
  int64_t timeout_ms = 0;  // from when the client asked; 0: for ever
  // Words of the command to replace, such as XREAD's "$": (index, new word).
  std::vector<std::pair<size_t, std::string>> words = {};

  bool operator==(const Waiting&) const = default;
};

// The results of one program, or of all programs of an EXEC.
struct ProgramOutcome {
  std::string reply;
  bool changed = false;  // a key was written
  uint32_t hits = 0;     // reads of keys that existed; `misses` counts the others
  uint32_t misses = 0;
  std::vector<KeyspaceEvent> events;  // only if they were asked for
  std::vector<uint64_t> ends;         // of an EXEC: where each command's reply ends in `reply`
  // The node that runs the scripts sends these to all subscribers.
  std::vector<ScriptMessage> messages;
  // The lines that scripts have logged: level and text. They stay on the node that runs them.
  std::vector<std::pair<int, std::string>> logged;
  Boxed<Waiting> waiting = {};  // set: there is no reply yet

  ProgramOutcome() = default;
  ProgramOutcome(const ProgramOutcome&);
  ProgramOutcome(ProgramOutcome&&) noexcept;
  ProgramOutcome& operator=(const ProgramOutcome&);
  ProgramOutcome& operator=(ProgramOutcome&&) noexcept;
  ~ProgramOutcome();

  // Keeps the memory of a short reply.
  void Clear();
  bool operator==(const ProgramOutcome&) const = default;
};

class Execution {
 public:
  // A version of a key as programs see it.
  struct Value {
    std::string_view bytes;  // valid until the key is written
    int64_t expires_at_ms = 0;
  };
  // The same, for a program that needs only parts of it. Valid until the key is written.
  struct String {
    uint64_t size = 0;
    int64_t expires_at_ms = 0;
    std::string_view plain = {};
    const Object* chunked = nullptr;  // has the bytes, in the place of `plain`
    WorkMeter* meter = nullptr;
    bool is_resolved = false;  // a resolver has made it of several values

    // Cuts the range to the string. The result may be a view of `room`. It may be interrupted.
    std::string_view Read(IndexRange range, std::string* room) const;
  };
  struct Setting {
    const ProgramSettings* settings;
    int64_t now_ms;
    Resp resp;
    bool wants_events;
    bool from_script = false;
    bool may_wait = false;
    bool has_waited = false;
    bool imports = false;
    bool reports_reads = false;
    const Bytes* source = nullptr;  // may contain the words
    std::string_view rights = {};
  };

  Execution(const CommandRow& row, std::span<const std::string_view> words, uint32_t db,
            const Setting& setting, Workspace* workspace, ProgramOutcome* outcome)
      : row_(row),
        words_(words),
        db_(db),
        setting_(setting),
        workspace_(workspace),
        outcome_(outcome),
        first_reply_(outcome->reply.size()) {}
  // Runs the program of the row, unless the level or the meter forbids that.
  void RunProgram();
  // After the program has run.
  void Finish();

  // --- the command ---
  std::string_view name() const { return row_.name; }
  std::span<const std::string_view> words() const { return words_; }
  std::string_view word(size_t index) const { return words_[index]; }
  // A word that becomes a value.
  Bytes KeepWord(size_t index) const {
    return setting_.source != nullptr ? setting_.source->Keep(word(index)) : Bytes(word(index));
  }
  size_t word_count() const { return words_.size(); }
  uint32_t db() const { return db_; }
  KeyName Key(size_t index) const { return {db_, words_[index]}; }
  int64_t now_ms() const { return setting_.now_ms; }
  Random* chance() const { return workspace_->chance(); }
  // Whether a script calls the command. A script should see the same order of elements each time.
  bool from_script() const { return setting_.from_script; }
  // Whether the command comes from an import that follows a Redis.
  bool imports() const { return setting_.imports; }
  const ProgramSettings& settings() const { return *setting_.settings; }

  // --- long work ---
  // A command calls this before much work, and before its first write. After false the command must
  // return at once. It then runs again in slices. So does a command that a collection interrupts.
  bool Affords(uint64_t work) { return meter()->Affords(work); }
  // The same for a copy. Slices cost a second confirmation. Only a very large copy is worth that.
  bool AffordsCopy(size_t bytes) { return bytes < 16 * Bytes::kLarge || Affords(bytes); }
  // A long loop spends its work here. Collections do that by themselves.
  WorkMeter* meter() const { return workspace_->meter(); }
  // Whether the engine is full. A call that has begun to write may finish, as in Redis.
  bool lacks_room() const {
    return workspace_->room() != Workspace::Room::kEnough && workspace_->CountTouched() == 0;
  }

  // --- waiting, for commands with kBlocking ---
  // Whether the client may wait. Not in an EXEC: there the program answers that it found nothing.
  bool may_wait() const { return setting_.may_wait; }
  // The client has waited before this run.
  bool has_waited() const { return setting_.has_waited; }
  // Whether the key has the type that the command works on. Another type is an error, unless the
  // client has waited: then it goes on waiting.
  bool Finds(const KeyName& key, KeyType type);
  // The last call of a program that has found nothing. It must not have changed anything.
  void Wait(Waiting waiting) { outcome_->waiting = std::move(waiting); }

  // --- keys of any type ---
  // The type that TYPE shows. For a read-only command, counts a hit or a miss.
  KeyType TypeOf(const KeyName& key);
  // The same without counting, to choose how to read the key.
  KeyType Peek(const KeyName& key);
  bool Exists(const KeyName& key) { return TypeOf(key) != KeyType::kNone; }
  // 0 if the key never expires, or does not exist.
  int64_t ExpiryOf(const KeyName& key);
  // Sets the expiry of the whole key, 0: never. A time in the past deletes the key.
  void SetExpiry(const KeyName& key, int64_t expires_at_ms);
  // Whether an expiry that the command gives ends its key or field at once. That of an import never
  // does: the source's next write may extend it.
  bool HasPassed(int64_t at_ms) const {
    return at_ms != 0 && at_ms <= now_ms() && !setting_.imports;
  }
  // The expiry to store. That of an import lies after the key's standing clock.
  int64_t KeptExpiry(const KeyName& key, int64_t at_ms) {
    return setting_.imports && at_ms != 0 ? std::max(at_ms, ExpiryClock(key) + 1) : at_ms;
  }
  // The time by which the key and its fields expire.
  int64_t ExpiryClock(const KeyName& key);
  void Remove(const KeyName& key);
  // The bytes of the stored object, with all its versions.
  size_t StoredBytes(const KeyName& key);
  // The same, but exact for a stored string.
  size_t EncodedBytes(const KeyName& key);
  KeyUse UseOf(const KeyName& key);
  // Notes a keyspace event. The events for a new key, and for a key that goes with its last
  // element, need no call.
  void Note(uint32_t event_class, std::string_view name, const KeyName& key) {
    if (setting_.wants_events) AddEvent(event_class, name, key);
  }

  // --- collections ---
  // The key's hash, set or other collection. If the command writes, it may change the collection.
  // The result lasts until the key is removed, overwritten, or opened as another kind.
  Collection& Open(const KeyName& key, ElementKind kind);
  // The same for a key that the command only reads, while it writes others. It lasts until the key
  // is written.
  Collection& Read(const KeyName& key, ElementKind kind);
  // The same for a key that may hold any of these kinds: Collection::kind() tells which one it is.
  Collection& ReadAny(const KeyName& key, std::initializer_list<ElementKind> kinds);
  // Replaces the key's contents with an empty collection, which will get about `bytes` bytes.
  Collection& Renew(const KeyName& key, ElementKind kind, size_t bytes = 0);
  // Replaces the contents of `to` with those of `from`, of any type. Calls Affords by itself.
  void CopyKey(const KeyName& from, const KeyName& to);
  // Removes some expired fields, even if a newer version of another type hides the hash.
  void RemoveExpiredFields(const KeyName& key);

  // --- strings ---
  // The value that GET shows.
  std::optional<Value> Get(const KeyName& key);
  // The same at a cost that does not depend on its size.
  std::optional<String> GetString(const KeyName& key);
  // Get, but another type gives nothing instead of an error.
  std::optional<Value> GetIfString(const KeyName& key);
  // The same, without a copy of a chunked string.
  std::optional<String> OpenIfString(const KeyName& key);
  // Get, for a command that writes and also shows the value. It counts as a hit or a miss.
  std::optional<Value> GetShown(const KeyName& key);
  // All live versions, newest first.
  std::vector<Value> GetVersions(const KeyName& key);
  // These replace the key's whole contents.
  void Put(const KeyName& key, Bytes bytes, int64_t expires_at_ms = 0);
  void PutVersions(const KeyName& key, Versions&& versions);
  // The writes below replace only the versions that they build on: those with the value that Get
  // shows, or all if a resolver has made it. Without `next`, those versions just go. If `is_used`
  // is given, it names the other values that the command has taken in, and no resolver counts.
  using IsUsed = bool (*)(std::string_view value);
  void ReplaceShown(const KeyName& key, std::optional<SiblingCopy> next, IsUsed is_used = nullptr);
  // Changes the string that GetString shows, and keeps its expiry. Zeros first extend it to
  // `length`, behind which no edit ends. If this returns false, the program must return.
  [[nodiscard]] bool Edit(const KeyName& key, std::span<const StringEdit> edits, uint64_t length);
  // Puts `sum`, which is `amount` more than Get shows, and keeps the expiry. Additions on two sides
  // of a network partition add up. Without an amount the sum is a plain value.
  void PutSum(const KeyName& key, std::string sum, std::optional<Amount> amount);

  // --- siblings (commands/siblings/execution_siblings.cc) ---
  // The key's entry, whose object has all of its versions and their context. nullptr if the program
  // must return.
  Workspace::Entry* ShowSiblings(const KeyName& key);
  // Whether the key has a live value that Get neither shows nor gives to a resolver.
  bool HidesValue(const KeyName& key);
  // Workspace::PutSibling, on such an entry.
  CausalContext PutSibling(Workspace::Entry* entry, CausalContext given, Sibling&& put,
                           bool replaces_all);

  // --- the reply: one, or an error ---
  ReplyWriter reply() { return ReplyWriter(&outcome_->reply, setting_.resp); }
  void Error(std::string_view line) { reply().Error(line); }
  // The reply becomes this error, whatever the program writes. It must not have changed anything.
  void RefuseAsRedis(std::string_view line) { refusal_ = refusal_.empty() ? line : refusal_; }
  // The same for an error that Redis lacks. A script that then fails is undone.
  void Refuse(std::string_view line) {
    is_own_refusal_ = is_own_refusal_ || refusal_.empty();
    RefuseAsRedis(line);
  }

  // --- for scripts ---
  // Runs another command on the same keys. Its reply is appended to *reply. Returns false
  // after Refuse.
  bool Run(const CommandRow& row, std::span<const std::string_view> words, uint32_t db, Resp resp,
           std::string* reply);
  Workspace* workspace() const { return workspace_; }
  void Publish(bool sharded, std::string_view channel, std::string_view message);
  // For the log of the node that runs the program. The levels are those of redis.log.
  void Log(int level, std::string_view text);
  // The rights of the script's user, as ScriptHost reads them. Empty if it may do everything.
  std::string_view rights() const { return setting_.rights; }
  // Adds an event of the class kNotifyDenial. It stays even if the script fails.
  void NoteDenial(const ScriptDenial& denial);
  // Whether the client tracks the keys that its script reads.
  bool reports_reads() const { return setting_.reports_reads; }
  // Adds an event of the class kNotifyRead, which also stays.
  void ReportRead(std::string_view key);
  // Whether the program must run again, with keys that it has named late.
  bool misses_keys() const { return workspace_->misses(); }
  // A point in the run. TakeBack undoes the program's later effects.
  struct Mark {
    size_t undo;
    size_t events;
    size_t messages;
    bool changed;
  };
  Mark SetMark();
  void TakeBack(const Mark& mark);

  // Whether the running program's remaining writes exceed max_write_bytes. It checks only now and
  // then.
  bool WritesTooMuch();
  // The bytes of all values that this run has written, including those that are gone again.
  size_t written_bytes() const { return written_bytes_; }
  // Past this bound keys read as if they had no value, and RunCall takes the program back.
  void set_most_read_bytes(size_t bytes) { most_read_bytes_ = bytes; }
  size_t read_bytes() const { return read_bytes_; }
  // If `bytes` is too large for a key, refuses the program and returns false.
  bool HasRoomFor(size_t bytes);
  // For a program that shows an element many times.
  void NoteRead(size_t bytes) { read_bytes_ += bytes; }
  // The same, and counts the bytes as work. If this returns false, the program must return.
  bool AffordsToShow(size_t bytes) {
    NoteRead(bytes);
    meter()->Spend(bytes);
    return !reads_too_much() && Affords(0);
  }
  bool reads_too_much() const { return read_bytes_ > most_read_bytes_; }

 private:
  // A key whose elements the program may have changed.
  struct Opened {
    Workspace::Entry* entry;
    uint64_t next;      // the counter of its next dot, when it was opened
    bool existed;       // known only if events are wanted
    size_t event;       // the index for a "new" event: before the first change
    size_t sent_bytes;  // of its events, when it was opened
  };
  // An empty stand-in for a collection that is not here.
  struct Nothing {
    Object object = {};
    Events events = {.next = {{1, 1}, 1}};
    Collection collection;
    explicit Nothing(ElementKind kind) : collection(kind, {}, &object, &events) {}
  };

  // nullptr: the program goes on as if the key had no value.
  Workspace::Entry* Find(const KeyName& key) {
    Workspace::Entry* const entry = FindLazily(key);
    if (entry != nullptr) entry->Inflate();
    return entry;
  }
  // The same for a caller that can use a cell.
  Workspace::Entry* FindLazily(const KeyName& key);
  bool only_reads() const { return (row_.flags & kReadonly) != 0; }
  void AddEvent(uint32_t event_class, std::string_view name, const KeyName& key);
  void CountRead(const KeyName& key, bool exists);
  Workspace::Entry* FindOfKind(const KeyName& key, ElementKind kind);
  Collection& Change(Workspace::Entry* entry, ElementKind kind);
  Collection& OpenNothing(ElementKind kind);
  // The newest live version of a string.
  std::optional<String> NewestOf(const Workspace::Entry& entry) const;
  // The same, unless the key is in conflict and has a resolver. If that fails, it refuses the
  // program.
  std::optional<String> ShownOf(Workspace::Entry* entry);
  std::optional<String> Resolved(Workspace::Entry* entry, const String& newest);
  static const Bytes& Joined(Workspace::Entry* entry, const String& string);
  // The live versions, to be written again with another expiry or a sum.
  Versions KeptVersions(Workspace::Entry* entry) const;
  // Those of them that ReplaceShown leaves.
  Versions HiddenVersions(Workspace::Entry* entry, IsUsed is_used = nullptr);
  bool KeepsHidden() const { return Has(settings().level, Feature::kKeptSiblings); }
  // Adds those to the new `versions`. If this returns false, the program must return.
  bool AddHidden(Workspace::Entry* entry, IsUsed is_used, Versions* versions);
  bool EditChunks(Workspace::Entry* entry, const String& old, std::span<const StringEdit> edits,
                  uint64_t length, bool is_copy);
  void SetStringExpiry(Workspace::Entry* entry, int64_t expires_at_ms);

  const CommandRow& row_;
  const std::span<const std::string_view> words_;
  const uint32_t db_;
  const Setting setting_;
  Workspace* const workspace_;
  ProgramOutcome* const outcome_;
  const size_t first_reply_;
  std::string_view refusal_;
  bool is_own_refusal_ = false;
  absl::InlinedVector<Opened, 1> opened_;
  std::vector<std::unique_ptr<Nothing>> nothing_;
  size_t written_bytes_ = 0;
  size_t looked_bytes_ = 0;  // written_bytes_ when WritesTooMuch last looked
  size_t read_bytes_ = 0;
  size_t most_read_bytes_ = SIZE_MAX;
};

}  // namespace cartwheel
