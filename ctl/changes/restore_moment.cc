#include "ctl/changes/restore_moment.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "base/decimal.h"
#include "ctl/changes/times.h"
#include "ctl/copying/load_file.h"
#include "ctl/copying/scratch_file.h"
#include "ctl/frame/stop.h"
#include "io/files/input_file.h"
#include "migration/unfinished_key.h"
#include "values/rdb/dump_writer.h"
#include "values/rdb/rdb_framing.h"

namespace cartwheel::ctl {
namespace {

// The expiry of a key until its last edit has run. So a later restore can tell it from a client's.
constexpr int64_t kUneditedMs = UnfinishedMark(UINT32_MAX);
constexpr std::string_view kLibraries = "FUNCTION";

bool IsWhole(const AofRecord& record) { return record.Is("RESTORE") || record.Is("DEL"); }
bool SetsExpiry(const AofRecord& record) { return record.Is("PEXPIREAT") || record.Is("PERSIST"); }
bool IsOfSiblings(const AofRecord& record) {
  return record.Is(kRdbSiblingAux) || record.Is(kRdbResolvedAux);
}

// The key that a command writes.
std::optional<DbKey> KeyOf(const AofRecord& record) {
  const size_t index = record.Is("XGROUP") ? 2 : 1;
  if (record.is_note || record.Is(kLibraries) || record.words.size() <= index) return std::nullopt;
  return DbKey{record.db, record.words[index]};
}

// What the steps have done to the snapshot. Records have numbers from 1 on.
class Outcome {
 public:
  struct Key {
    uint64_t whole = 0;                    // its last RESTORE or DEL; 0: the snapshot's version
    std::optional<int64_t> edited_end_ms;  // its expiry after the later edits, if it has any
  };

  void Note(uint64_t number, const AofRecord& record) {
    if (record.Is("FLUSHALL")) {
      keys_.clear();
      is_all_flushed_ = true;
    } else if (record.Is("FLUSHDB")) {
      keys_.erase(keys_.lower_bound({record.db, ""}), keys_.lower_bound({record.db + 1, ""}));
      flushed_.insert(record.db);
    } else if (record.Is(kRdbRenewedAux)) {
      renewed_[record.words[1]] = number;
    } else if (record.Is(kLibraries) && record.words.back() == "FLUSH") {
      renewed_[std::string(kLibraries)] = number;
    } else if (const std::optional<DbKey> key = KeyOf(record); key && IsWhole(record)) {
      keys_[*key] = {number, std::nullopt};
    } else if (key) {
      keys_[*key].edited_end_ms =
          record.Is("PEXPIREAT") ? ParseInteger(record.words.back()).value_or(0) : 0;
    }
  }

  const std::map<DbKey, Key>& keys() const { return keys_; }
  const Key* Find(const DbKey& key) const {
    const auto found = keys_.find(key);
    return found != keys_.end() ? &found->second : nullptr;
  }
  // Whether libraries, indexes or resolvers were replaced after that record.
  bool IsRenewed(std::string_view kind, uint64_t after = 0) const {
    const auto found = renewed_.find(kind);
    return found != renewed_.end() && found->second > after;
  }
  bool KeepsOfSnapshot(const RdbEntry& entry) const {
    if (entry.kind == RdbEntry::Kind::kLibrary) return !IsRenewed(kLibraries);
    if (entry.kind != RdbEntry::Kind::kKey) return !IsRenewed(entry.name);
    const Key* const key = Find({entry.db, entry.name});
    return !is_all_flushed_ && !flushed_.contains(entry.db) && (key == nullptr || key->whole == 0);
  }

 private:
  std::map<DbKey, Key> keys_;
  bool is_all_flushed_ = false;
  std::set<uint32_t> flushed_;
  std::map<std::string, uint64_t, std::less<>> renewed_;
};

class Restoring {
 public:
  Restoring(const ImportJob& job, const Folder& folder, const Moment& moment)
      : job_(job), folder_(folder), moment_(moment), start_ms_(WallMs()) {}

  Result<void> Run(LoadOptions options) {
    auto base = InputFile::Open(folder_.BasePath(moment_.generation.number));
    if (!base) return std::unexpected(base.error());
    auto spool = ScratchFile::Create(job_.spool_directory);
    if (!spool) return std::unexpected(spool.error());
    const auto note = [this](uint64_t number, AofRecord* record) {
      outcome_.Note(number, *record);
      return Result<void>();
    };
    if (auto read = Read(note).and_then([&] { return WriteLastVersions(spool->get()); }); !read)
      return read;
    options.only_db = job_.choice.only;
    for (const auto& [key, state] : outcome_.keys()) {
      if (!state.edited_end_ms) continue;
      RdbEntry named;
      named.db = key.db;
      named.name = key.name;
      if (IsChosen(named, options)) edited_.insert(key);
    }
    const auto of_base = [this](RdbEntry* entry) {
      if (!outcome_.KeepsOfSnapshot(*entry)) return false;
      PrepareForEdits(entry);
      return true;
    };
    const auto of_steps = [this](RdbEntry* entry) {
      PrepareForEdits(entry);
      return true;
    };
    return LoadRdbs(job_, std::move(options),
                    {{(*base)->path(), (*base)->Bytes(), of_base},
                     {folder_.path(), (*spool)->Bytes(), of_steps}},
                    {[this] { return DropUnedited(); }, [this] { return RunEdits(); }});
  }

 private:
  // The records up to the moment, with their numbers.
  Result<void> Read(const std::function<Result<void>(uint64_t, AofRecord*)>& visit) const {
    uint64_t number = 0;
    bool has_arrived = false;
    const auto on_record = [&](AofRecord* record) {
      return StopRequested() ? Interrupted() : visit(++number, record);
    };
    const auto on_step = [&](const StepEnd& end) {
      has_arrived = end.time_ms == moment_.time_ms;
      return !has_arrived;
    };
    return folder_.Read(moment_.generation, on_record, on_step).and_then([&](bool) -> Result<void> {
      if (has_arrived) return {};
      return Error(ErrorCode::kInvalid, folder_.path() + " has changed meanwhile: try again");
    });
  }

  // As an RDB file without a checksum.
  Result<void> WriteLastVersions(ScratchFile* file) const {
    constexpr size_t kWrittenTogether = 1 << 20;
    RdbFamily family = RdbFamily::kRedis;
    std::string bytes(kFirstSignature);
    std::vector<AofRecord> siblings;
    const auto write = [&](uint64_t number, AofRecord* record) -> Result<void> {
      DumpWriter out;
      const auto write_note = [&out](const AofRecord& note) {
        out.Type(kRdbAux);
        for (const std::string& word : note.words) out.String(word);
      };
      const std::vector<std::string>& words = record->words;
      if (IsOfSiblings(*record)) {
        siblings.push_back(std::move(*record));
        return {};
      }
      const std::vector<AofRecord> own_siblings = std::exchange(siblings, {});
      if (record->is_note) {
        if (!outcome_.IsRenewed(words[0], number)) write_note(*record);
      } else if (record->Is(kLibraries)) {
        if (words.back() == "FLUSH" || outcome_.IsRenewed(kLibraries, number)) return {};
        out.Type(kRdbLibrary);
        out.String(words.back());
      } else if (record->Is("RESTORE") && words.size() > kRestoredDump &&
                 words[kRestoredDump].size() > kDumpTailBytes) {
        const Outcome::Key* const key = outcome_.Find({record->db, words[kRestoredKey]});
        if (key == nullptr || key->whole != number) return {};
        const std::string_view dump = words[kRestoredDump];
        if (dump.front() == kDumpedValkeyHash) family = RdbFamily::kValkey;
        out.Type(kRdbSelect);
        out.Count(record->db);
        std::ranges::for_each(own_siblings, write_note);
        if (const uint64_t end_ms = ParseUnsigned(words[kRestoredExpiry]).value_or(0);
            end_ms != 0) {
          out.Type(kRdbExpiryMs);
          out.Fixed64(end_ms);
        }
        out.Raw(dump.substr(0, 1));
        out.String(words[kRestoredKey]);
        out.Raw(dump.substr(1, dump.size() - 1 - kDumpTailBytes));
      }
      bytes += out.Take();
      return bytes.size() < kWrittenTogether ? Result<void>()
                                             : file->Append(std::exchange(bytes, {}));
    };
    return Read(write)
        .and_then([&] {
          return file->Append(bytes + static_cast<char>(kRdbEnd) +
                              std::string(sizeof(uint64_t), 0));
        })
        .and_then([&] { return file->ReplaceFirst(SignatureForDeadlines(family)); });
  }

  // The expiry of an earlier version may have passed, although an edit has extended it.
  void PrepareForEdits(RdbEntry* entry) const {
    if (entry->kind != RdbEntry::Kind::kKey) return;
    const Outcome::Key* const key = outcome_.Find({entry->db, entry->name});
    if (key == nullptr || !key->edited_end_ms) return;
    entry->expires_at_ms = HasExpired(*key) ? *key->edited_end_ms : kUneditedMs;
  }

  bool HasExpired(const Outcome::Key& key) const {
    return key.edited_end_ms > 0 && key.edited_end_ms <= start_ms_;
  }

  Result<int64_t> ExpiryOf(const DbKey& key) const {
    return job_.ring->Call(job_.choice.Target(key.db), {"PEXPIRETIME", key.name})
        .transform([](const Reply& reply) { return reply.integer; });
  }

  // Nobody knows how many edits an earlier restore has run on such a key.
  Result<void> DropUnedited() const {
    for (const DbKey& key : edited_) {
      const Result<int64_t> end_ms = ExpiryOf(key);
      if (!end_ms) return std::unexpected(end_ms.error());
      if (*end_ms != kUneditedMs) continue;
      if (auto dropped = job_.ring->Call(job_.choice.Target(key.db), {"DEL", key.name}); !dropped)
        return std::unexpected(dropped.error());
    }
    return {};
  }

  Result<void> RunEdits() {
    constexpr size_t kSentTogether = 1000;
    constexpr int64_t kMissing = -2;
    // The other keys have stayed as they were. A hash is missing if all its old fields have
    // expired.
    std::set<DbKey> loaded;
    for (const DbKey& key : edited_) {
      const Result<int64_t> end_ms = ExpiryOf(key);
      if (!end_ms) return std::unexpected(end_ms.error());
      if (*end_ms == kUneditedMs || (*end_ms == kMissing && !HasExpired(*outcome_.Find(key))))
        loaded.insert(key);
    }
    if (loaded.empty()) return {};
    const auto edit = [&](uint64_t number, AofRecord* record) -> Result<void> {
      const std::optional<DbKey> key = KeyOf(*record);
      if (!key || !loaded.contains(*key) || SetsExpiry(*record) ||
          number <= outcome_.Find(*key)->whole)
        return {};
      queued_[key->db].push_back(std::move(record->words));
      return queued_[key->db].size() < kSentTogether ? Result<void>() : SendQueued();
    };
    return Read(edit).and_then([this] { return SendQueued(); }).and_then([&] {
      for (const DbKey& key : loaded) {
        const int64_t end_ms = outcome_.Find(key)->edited_end_ms.value_or(0);
        queued_[key.db].push_back(end_ms == 0
                                      ? Command{"PERSIST", key.name}
                                      : Command{"PEXPIREAT", key.name, std::to_string(end_ms)});
      }
      return SendQueued();
    });
  }

  // An edit must not run twice, so no failure is tried again.
  Result<void> SendQueued() {
    for (const auto& [db, commands] : std::exchange(queued_, {})) {
      const auto replies = job_.ring->In(job_.choice.Target(db)).and_then([&](Connection* node) {
        return Pipeline(commands, node);
      });
      std::string why = replies ? "" : replies.error().message;
      for (size_t index = 0; replies && why.empty() && index < commands.size(); ++index) {
        if ((*replies)[index].is_error())
          why = fmt::format("the ring refuses {}: {}", commands[index][0], (*replies)[index].text);
      }
      if (!why.empty())
        return Error(ErrorCode::kInvalid,
                     why + ". Some large keys are unfinished: run this restore again");
    }
    return {};
  }

  const ImportJob& job_;
  const Folder& folder_;
  const Moment moment_;
  const int64_t start_ms_;
  Outcome outcome_;
  std::set<DbKey> edited_;  // of those that the user has chosen
  std::map<uint32_t, std::vector<Command>> queued_;
};

}  // namespace

Result<void> RestoreMoment(const ImportJob& job, const Folder& folder, const Moment& moment,
                           LoadOptions options) {
  job.console->result().Add("file", folder.path()).Add("moment_ms", moment.time_ms);
  job.console->Say(fmt::format("Restoring the keys of {}.", FormatTime(moment.time_ms)));
  return Restoring(job, folder, moment).Run(std::move(options));
}

}  // namespace cartwheel::ctl
