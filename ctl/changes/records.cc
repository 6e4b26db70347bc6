#include "ctl/changes/records.h"

#include <utility>

#include "base/coding.h"
#include "protocol/reply_writer.h"
#include "values/rdb/rdb_reader.h"

namespace cartwheel::ctl {
namespace {

Result<void> VisitAux(RdbEntry* entry, const OnRecord& visit) {
  AofRecord record;
  if (entry->name == kRdbCommandAux) {
    Reader in(entry->text);
    record.db = static_cast<uint32_t>(in.Varint());
    while (in.ok() && !in.done()) record.words.emplace_back(in.Bytes());
    if (!in.ok() || record.words.empty()) return Error(ErrorCode::kCorrupt, "a command is damaged");
  } else if (entry->name == kRdbRenewedAux || entry->name == kRdbIndexAux ||
             entry->name == kRdbResolverAux) {
    record = {true, 0, {entry->name, entry->text}};
  } else {
    return {};
  }
  return visit(&record);
}

Result<void> VisitKey(RdbEntry* entry, const OnRecord& visit) {
  if (!entry->part.is_last)
    return Error(ErrorCode::kTooMany, DescribeKey(entry->db, entry->name) + " is too large");
  std::vector<AofRecord> records;
  for (const RdbSibling& sibling : entry->siblings) {
    std::string text;
    PutFixed64(&text, static_cast<uint64_t>(sibling.expires_at_ms));
    records.push_back({true, 0, {std::string(kRdbSiblingAux), text + sibling.bytes}});
  }
  if (entry->is_resolved) records.push_back({true, 0, {std::string(kRdbResolvedAux), ""}});
  AofRecord& key = records.emplace_back(false, entry->db);
  key.words = {"RESTORE", entry->name, std::to_string(entry->expires_at_ms),
               "",        "REPLACE",   "ABSTTL"};
  key.words[kRestoredDump] = std::move(entry->part.dump);
  for (AofRecord& record : records) {
    if (auto visited = visit(&record); !visited) return visited;
  }
  return {};
}

}  // namespace

Result<void> ForEachRecordOf(RdbSource rdb, const OnRecord& visit) {
  RdbReader reader(std::move(rdb), {}, {.part_bytes = UINT64_MAX});
  for (RdbEntry entry;;) {
    Result<void> done = reader.Next(&entry);
    if (!done || entry.kind == RdbEntry::Kind::kEnd) return done;
    if (entry.kind == RdbEntry::Kind::kKey) {
      done = VisitKey(&entry, visit);
    } else if (entry.kind == RdbEntry::Kind::kAux) {
      done = VisitAux(&entry, visit);
    } else if (entry.kind == RdbEntry::Kind::kLibrary) {
      AofRecord library{false, 0, {"FUNCTION", "LOAD", "REPLACE", entry.text}};
      done = visit(&library);
    }
    if (!done) return done;
  }
}

void AppendCommand(std::span<const std::string> words, std::string* out) {
  WriteCommand(std::vector<std::string_view>(words.begin(), words.end()), out);
}

}  // namespace cartwheel::ctl
