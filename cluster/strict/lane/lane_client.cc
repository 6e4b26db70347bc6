#include "cluster/strict/lane/lane_client.h"

#include <algorithm>

namespace cartwheel::strict {

namespace {

using Purpose = OpenCall::Kind;

ScanAnswer ReadScanReply(std::string_view text) {
  Reader in(text);
  ScanAnswer page{in.Varint(), {}};
  while (in.ok() && !in.done()) {
    const auto type = std::min(static_cast<KeyType>(in.Byte()), kLastKeyType);
    page.keys.push_back({std::string(in.Bytes()), type});
  }
  return page;
}

Blocked::Result ResultOfReply(Purpose purpose, const LaneReply& reply) {
  if (reply.kind == ReplyKind::kScattered) return Scattered{};
  if (reply.kind == ReplyKind::kError) return Status{reply.error, std::string(reply.text)};
  const bool is_plain_write = purpose == Purpose::kPut || purpose == Purpose::kDelete;
  if (is_plain_write && reply.text.starts_with('-')) {
    return Status{ErrorCode::kInvalid, std::string(reply.text.substr(1, reply.text.size() - 3))};
  }
  switch (purpose) {
    case Purpose::kCommand:
    case Purpose::kProgram: return ProgramAnswer{reply.Outcome()};
    case Purpose::kPut: return PutAnswer{};
    case Purpose::kDelete: return DeleteAnswer{reply.text == ":1\r\n"};
    case Purpose::kWatch: return ReadAnswer{{}, {}, {}, Reader(reply.text).Varint()};
    case Purpose::kScan: return ReadScanReply(reply.text);
    case Purpose::kCount: return CountAnswer{Reader(reply.text).Varint()};
    case Purpose::kRead: {
      Result<Object> object = DecodeObject(reply.text);
      if (!object) return object.error();
      return ReadAnswer{*std::move(object), {}};
    }
    default: return Done{};
  }
}

}  // namespace

bool LaneClient::RefusesAsBusy(const NodeStep& step, uint64_t client) {
  if (lane_.busy() == ScriptKind::kNone || client == kNobody) return false;
  step.effects->answers.push_back(
      {client, 0, Status{ErrorCode::kBusy, std::string(BusyText(lane_.busy()))}});
  return true;
}

void LaneClient::StartPut(const NodeStep& step, uint64_t client, const PutOperation& put) {
  const auto& [db, key] = put.key;
  std::string text;
  if (put.context && put.kind == Kind::kValue) {
    return step.effects->answers.push_back(
        {client, 0, Status{ErrorCode::kInvalid, "a strict database has no siblings: use SET"}});
  }
  if (put.context) {
    PutBytes(&text, key);
    EncodeContext(*put.context, &text);
  } else if (put.kind == Kind::kTombstone) {
    text = EncodeCommand(db, {"del", key});
  } else if (put.expires_at_ms == 0) {
    text = EncodeCommand(db, {"set", key, put.bytes});
  } else {
    text = EncodeCommand(db, {"set", key, put.bytes, "pxat", std::to_string(put.expires_at_ms)});
  }
  lane_.Add({Purpose::kPut, client},
            {put.context ? CallKind::kRemove : CallKind::kProgram, 0, 0, text});
}

void LaneClient::Start(const NodeStep& step, ClientOp&& op) {
  StatusCounters& counters = group_->context()->counters;
  if (RefusesAsBusy(step, op.id)) return;
  if (auto* const program = std::get_if<ProgramOperation>(&op.operation)) {
    ++counters.programs;
    counters.updates += CountUpdates(program->call);
    if (MayWait(program->call)) return blocked_.Start(step, op.id, std::move(*program));
    lane_.Add({Purpose::kProgram, op.id}, {CallKind::kProgram, 0, 0, program->call});
  } else if (const auto* const read = std::get_if<ReadOperation>(&op.operation)) {
    ++counters.reads;
    lane_.Add({read->watches ? Purpose::kWatch : Purpose::kRead, op.id},
              {read->watches ? CallKind::kWatch : CallKind::kRead, 0, 0, read->key.bytes});
  } else if (const auto* const put = std::get_if<PutOperation>(&op.operation)) {
    ++counters.writes;
    StartPut(step, op.id, *put);
  } else if (const auto* const removal = std::get_if<DeleteOperation>(&op.operation)) {
    ++counters.writes;
    lane_.Add({Purpose::kDelete, op.id},
              {CallKind::kProgram, 0, 0, EncodeCommand(group_->db(), {"del", removal->key.bytes})});
  } else if (const auto* const scan = std::get_if<ScanOperation>(&op.operation)) {
    lane_.Add({Purpose::kScan, op.id}, {CallKind::kScan, scan->cursor, scan->count});
  } else if (std::holds_alternative<CountOperation>(op.operation)) {
    lane_.Add({Purpose::kCount, op.id}, {CallKind::kCount});
  } else {
    CHECK(std::holds_alternative<FlushOperation>(op.operation));
    lane_.Add({Purpose::kDone, op.id}, {CallKind::kFlush});
  }
}

void LaneClient::Start(const NodeStep& step, const SentRun& sent) {
  StatusCounters& counters = group_->context()->counters;
  uint64_t client = sent.id;
  const CommandRun& run = *sent.run;
  for (const CommandRun::Command& command : sent.commands) {
    const uint64_t id = client++;
    const bool reads = command.way <= CommandRun::Way::kRead;
    ++(reads ? counters.reads : counters.programs);
    counters.updates += reads ? 0 : run.CountUpdates(command);
    if (RefusesAsBusy(step, id)) continue;
    lane_.Add({Purpose::kCommand, id}, run, command);
  }
}

void LaneClient::OnReply(const NodeStep& step, const OpenCall* open_call, const LaneReply& reply,
                         uint64_t after) {
  if (open_call == nullptr) return blocked_.OnNews(step, reply, after);
  const auto [purpose, id] = *open_call;
  const bool has_run = reply.kind == ReplyKind::kDone || reply.kind == ReplyKind::kRead;
  if (purpose == Purpose::kCommand && has_run && reply.more.empty()) {
    return step.effects->replies.Add(
        {id, after, 0, static_cast<uint32_t>(reply.hits), static_cast<uint32_t>(reply.misses),
         reply.changed, false, true},
        reply.text);
  }
  if (purpose == Purpose::kCancel) return blocked_.OnCancelled(step, id, after);
  if (purpose == Purpose::kTry) {
    if (reply.kind != ReplyKind::kDone) blocked_.OnRefused(step, id, ResultOfReply(purpose, reply));
  } else if (id != kNobody) {
    step.effects->answers.push_back({id, after, ResultOfReply(purpose, reply)});
  }
}

void LaneClient::OnFailure(const NodeStep& step, const OpenCall& open_call, bool may_have_run) {
  Blocked::Result why = Unknown{};
  if (!may_have_run)
    why = NoQuorum{kOfMajority, static_cast<uint8_t>(group_->voters().size() / 2 + 1)};
  if (open_call.id != kNobody) ++group_->context()->counters.no_quorum;
  if (open_call.kind >= Purpose::kTry)
    return blocked_.OnFailure(step, open_call.id, std::move(why));
  if (open_call.id != kNobody) step.effects->answers.push_back({open_call.id, 0, std::move(why)});
}

void LaneClient::OnNewHome(const NodeStep& step, bool is_closed) {
  if (is_closed) blocked_.OnClosed(step, false);
  blocked_.Renew();
}

}  // namespace cartwheel::strict
