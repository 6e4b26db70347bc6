#include "tests/simulation/strict/backup_client.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "tests/simulation/programs.h"
#include "values/rdb/dumped_value.h"
#include "values/rdb/rdb_reader.h"

namespace cartwheel::sim::strict {
namespace {

constexpr uint64_t kFirstBackupId = uint64_t{1} << 50;
constexpr const char* kJournalKey = "journal";

using JournalKeys = std::map<std::string, std::string>;

std::string ShareFor(std::string_view name) { return std::string(kJournalKey) + name.back(); }

Result<JournalKeys> JournalKeysIn(std::string_view file) {
  JournalKeys keys;
  std::set<std::pair<uint32_t, std::string>> all;
  const auto add = [&](const RdbEntry& entry, uint64_t) -> Result<void> {
    if (entry.kind != RdbEntry::Kind::kKey || entry.part.dump.empty()) return {};
    if (entry.part.is_first && !all.emplace(entry.db, entry.name).second)
      return Error(ErrorCode::kInvalid, "a key comes twice");
    if (entry.db != kMainDb || !entry.name.starts_with(kJournalKey)) return {};
    auto value = DumpedValue::Read(entry.part.dump, UINT64_MAX);
    if (!value) return std::unexpected(value.error());
    keys[entry.name] += value->text();
    return {};
  };
  return CheckRdb(SourceOfBytes(file), add).transform([&keys](uint64_t) { return keys; });
}

}  // namespace

void BackupClient::AddWrite() {
  const std::string name = ValueOf(requests_->next_id());
  requests_->Add(MakeTransaction({kMainDb, kJournalKey},
                                 {{"append", kJournalKey, name}, {"append", ShareFor(name), name}}),
                 [this](const Span& span, const std::vector<Reply>& replies) {
                   if (!span.is_done()) return;
                   acknowledged_bytes_ =
                       std::max(acknowledged_bytes_, static_cast<size_t>(replies[0].integer));
                 });
}

void BackupClient::AddLastRead() {
  requests_->Add(ProgramOf(kMainDb, {"get", kJournalKey}),
                 [this, journals = std::exchange(journals_, {})](
                     const Span& span, const std::vector<Reply>& replies) {
                   for (const std::string& journal : journals) {
                     if (span.is_done() && !replies[0].text.starts_with(journal))
                       requests_->Fail("a backup has a write that was undone");
                   }
                 });
}

void BackupClient::Begin(int node, Kind kind) {
  CHECK(!runs());
  node_ = node;
  kind_ = kind;
  least_bytes_ = acknowledged_bytes_;
  file_.clear();
  error_.reset();
  Ask(0);
}

void BackupClient::Ask(uint64_t backup) {
  world_->Call(world_->now_us(), [this, backup, asked = ++asked_] {
    if (!runs() || asked != asked_) return;
    world_->Submit(node_, {kFirstBackupId + asked,
                           BackupOperation{.backup = backup, .force = kind_ != Kind::kPlain}});
  });
}

void BackupClient::OnNodeDown(int node) {
  if (node != node_) return;
  node_ = -1;
  error_ = "its node has died";
}

bool BackupClient::OnAnswer(const Answer& answer) {
  if (answer.id != kFirstBackupId + asked_) return false;
  if (const auto* const part = std::get_if<BackupAnswer>(&answer.result)) {
    file_ += part->bytes;
    if (part->signature.empty()) {
      Ask(part->backup);
      return true;
    }
    if (const Finding wrong = JudgeFile(part->partitions_behind > 0))
      requests_->Fail("a backup " + *wrong);
  } else {
    const auto* const status = std::get_if<Status>(&answer.result);
    error_ = status != nullptr ? status->message : "its node has no ring";
  }
  world_->Trace("backup: " + error_.value_or("done"));
  node_ = -1;
  return true;
}

Finding BackupClient::JudgeFile(bool warns) {
  Result<JournalKeys> keys = JournalKeysIn(file_);
  if (!keys) return "is unreadable: " + keys.error().message;
  if (kind_ == Kind::kForcedWithCopy) {
    if (!warns) return "without a majority does not warn";
  } else if (warns && (may_damage_ || kind_ == Kind::kForced)) {
    return std::nullopt;
  }
  const std::string journal = (*keys)[kJournalKey];
  if (journal.size() < least_bytes_) return "lacks a write that was acknowledged before it began";
  JournalKeys right{{kJournalKey, journal}};
  const size_t name_bytes = ValueOf(0).size();
  for (size_t at = 0; at < journal.size(); at += name_bytes) {
    const std::string name = journal.substr(at, name_bytes);
    right[ShareFor(name)] += name;
  }
  if (*keys != right) return "has keys of different moments";
  // FORCE does not wait for a disk, so the only replica may still lose these writes.
  if (kind_ == Kind::kPlain || world_->node(node_).cluster().ring().Replicas(0).size() > 1)
    journals_.push_back(journal);
  return std::nullopt;
}

}  // namespace cartwheel::sim::strict
