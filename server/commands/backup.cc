// A backup that goes to the client. DYN.BACKUP gives it in parts, for cartwheelctl, and then the
// steps of the ring's changes. SYNC gives it as one stream, for `redis-cli --rdb`. A ring feeds no
// replica, so no writes follow that stream.
#include <optional>
#include <string>
#include <variant>

#include "base/decimal.h"
#include "base/text.h"
#include "io/log/log.h"
#include "server/commands/families.h"
#include "server/execution/command.h"
#include "server/execution/last_backup.h"
#include "server/execution/replies.h"

namespace cartwheel {
namespace {

void ReplyBackupPart(Call& call, Answer& answer) {
  const BackupAnswer* const part = call.Expect<BackupAnswer>(answer);
  if (part == nullptr) return;
  ReplyWriter reply = call.Reply();
  reply.Array(8);
  reply.Integer(static_cast<int64_t>(part->backup));
  reply.Bulk(part->bytes);
  reply.Integer(part->keys);
  reply.Integer(part->partitions_done);
  reply.Integer(part->partitions);
  part->signature.empty() ? reply.Null() : reply.Bulk(part->signature);
  reply.Integer(part->partitions_behind);
  reply.Integer(part->has_unresolved ? 1 : 0);
}

void ReplyStepPart(Call& call, Answer& answer) {
  const StepAnswer* const part = call.Expect<StepAnswer>(answer);
  if (part == nullptr) return;
  ReplyWriter reply = call.Reply();
  reply.Array(5);
  reply.Integer(static_cast<int64_t>(part->step));
  reply.Bulk(part->bytes);
  part->place.empty() ? reply.Null() : reply.Bulk(part->place);
  reply.Integer(part->time_ms);
  part->why_lost.empty() ? reply.Null() : reply.Bulk(part->why_lost);
}

// STEP name place [VALKEY] [SURE] | MORE id | HAVE name place | LEAVE name place
std::optional<StepOperation> ParseStep(const Call& call) {
  using enum StepOperation::Kind;
  const auto is = [&](size_t index, std::string_view word) {
    return index < call.arg_count() && EqualsIgnoreCase(call.arg(index), word);
  };
  if (call.arg_count() == 3 && is(1, "MORE")) {
    return ParseUnsigned(call.arg(2)).transform([](uint64_t id) {
      return StepOperation{.kind = kMore, .step = id};
    });
  }
  if (call.arg_count() < 4) return std::nullopt;
  StepOperation operation{kBegin, std::string(call.arg(2)), std::string(call.arg(3))};
  size_t count = 4;
  if (is(1, "STEP")) {
    operation.for_valkey = is(count, "VALKEY");
    count += operation.for_valkey ? 1 : 0;
    operation.is_sure = is(count, "SURE");
    count += operation.is_sure ? 1 : 0;
  } else if (is(1, "HAVE") || is(1, "LEAVE")) {
    operation.kind = is(1, "HAVE") ? kStored : kEnd;
  } else {
    return std::nullopt;
  }
  return count == call.arg_count() ? std::optional(std::move(operation)) : std::nullopt;
}

constexpr std::string_view kDynBackupSyntax =
    "BEGIN [REDIS | VALKEY] [FORCE] | NEXT id | END id | STORED | STEP name place [VALKEY] [SURE] "
    "| MORE id | HAVE name place | LEAVE name place";

void DynBackupCommand(Call& call) {
  if (std::optional<StepOperation> step = ParseStep(call)) {
    const bool reads = step->kind <= StepOperation::Kind::kMore;
    return call.Start(*std::move(step), reads ? ReplyStepPart : ReplyDone);
  }
  const std::string_view word = call.arg_count() == 3 ? call.arg(2) : "";
  if (EqualsIgnoreCase(call.arg(1), "BEGIN")) {
    const bool force = EqualsIgnoreCase(call.arg(call.arg_count() - 1), "FORCE");
    const size_t count = call.arg_count() - (force ? 1 : 0);
    const std::string_view format = count == 3 ? call.arg(2) : "";
    const bool for_valkey = EqualsIgnoreCase(format, "VALKEY");
    if (count == 2 || for_valkey || EqualsIgnoreCase(format, "REDIS")) {
      return call.Start(BackupOperation{.for_valkey = for_valkey, .can_seek = true, .force = force},
                        ReplyBackupPart);
    }
  }
  if (call.arg_count() == 2 && EqualsIgnoreCase(call.arg(1), "STORED")) {
    NoteCompleteBackup(&call.server());
    return call.Reply().Ok();
  }
  const bool ends = EqualsIgnoreCase(call.arg(1), "END");
  const int64_t id = ParseInteger(word).value_or(0);
  if (id <= 0 || !(ends || EqualsIgnoreCase(call.arg(1), "NEXT"))) {
    return call.Error(fmt::format("ERR syntax error: DYN.BACKUP {}", kDynBackupSyntax));
  }
  const BackupOperation operation{.backup = static_cast<uint64_t>(id), .ends = ends};
  call.Start(operation, ends ? ReplyDone : ReplyBackupPart);
}

constexpr std::string_view kFeedsNoReplica =
    "ERR a ring feeds no replica; `redis-cli --rdb` (6.2 or later) and `cartwheelctl backup` fetch "
    "its data";

struct SyncState : CallState {
  uint64_t backup = 0;
  std::string held;  // the first bytes: an early failure can still be an error reply
  bool has_begun = false;
};

void StreamBackupPart(Call& call, Answer& answer);

void AskForBackupPart(Call& call) {
  constexpr size_t kMostUnreadBytes = 2 << 20;
  constexpr int64_t kLookAgainUs = 2000;
  if (call.owner().output_bytes() + call.session().kept_bytes > kMostUnreadBytes) {
    return call.Later(kLookAgainUs, AskForBackupPart);
  }
  call.Start(BackupOperation{.backup = call.StateAs<SyncState>().backup}, StreamBackupPart);
}

void StreamBackupPart(Call& call, Answer& answer) {
  SyncState& state = call.StateAs<SyncState>();
  if (const auto* failure = std::get_if<Status>(&answer.result); failure && state.has_begun) {
    LogEvent(LogLevel::kWarning, "SYNC of {} breaks off: {}", call.session().address,
             failure->message);
    return;
  }
  const BackupAnswer* const part = call.Expect<BackupAnswer>(answer);
  if (part == nullptr) return;
  state.backup = part->backup;
  state.held += part->bytes;
  // The mark that ends the stream: 40 bytes that no key's writer knew in advance.
  const std::string mark = fmt::format("{:040}", part->backup);
  std::string* const out = call.reply_buffer().text();
  const bool is_last = !part->signature.empty();
  if (!state.has_begun && (part->keys > 0 || is_last)) {
    state.has_begun = true;
    out->append("$EOF:").append(mark).append("\r\n");
  }
  if (state.has_begun) out->append(std::exchange(state.held, {}));
  if (!is_last) return AskForBackupPart(call);
  out->append(mark);
  NoteCompleteBackup(&call.server());
}

void SyncCommand(Call& call) {
  Session& session = call.session();
  if (!session.wants_only_rdb) return call.Error(kFeedsNoReplica);
  session.close_after_reply = true;
  session.blocked = true;  // so the backup ends when its client goes
  call.state = std::make_unique<SyncState>();
  AskForBackupPart(call);
}

// REPLCONF name value [name value ...]
void ReplConfCommand(Call& call) {
  if (call.arg_count() % 2 == 0) return call.Error("ERR syntax error");
  for (size_t i = 1; i < call.arg_count(); i += 2) {
    if (EqualsIgnoreCase(call.arg(i), "rdb-only")) {
      call.session().wants_only_rdb = call.arg(i + 1) == "1";
    } else if (!EqualsIgnoreCase(call.arg(i), "capa")) {
      return call.Error(kFeedsNoReplica);
    }
  }
  call.Reply().Ok();
}

constexpr uint32_t kBackupFlags = kAdmin | kNoScript | kNoMulti | kBarrier;

constexpr CommandRow kBackupCommands[] = {
    {"dyn.backup", -2, kBackupFlags, kNoKeys, DynBackupCommand, "7.0.0",
     "Reads a backup of the ring, or its changes, in parts.", kDynBackupSyntax},
    {"replconf", -1, kAdmin | kNoScript | kAnytime | kAllowBusy, kNoKeys, ReplConfCommand, "3.0.0",
     "Prepares SYNC, as `redis-cli --rdb` does.", "[(option value) ...]",
     "knows only `capa` and `rdb-only`"},
    {"sync", 1, kBackupFlags | kNoAsyncLoading, kNoKeys, SyncCommand, "1.0.0",
     "Sends a backup of the ring as an RDB file.", "",
     "only after `REPLCONF rdb-only 1`: a ring feeds no replica"},
};

}  // namespace

CommandFamily BackupCommands() { return {"server", kBackupCommands}; }

}  // namespace cartwheel
