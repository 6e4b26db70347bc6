#include "cluster/sites/home/coding.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "base/coding.h"
#include "cluster/messages/program_messages.h"
#include "storage/collection/interruption.h"

namespace cartwheel::sites {
namespace {

enum class CallKind : uint8_t { kRead, kPut, kDelete, kProgram };
enum class ResultKind : uint8_t {
  kUnknown,
  kRead,
  kPut,
  kDelete,
  kProgram,
  kNoQuorum,
  kScattered,
  kError
};

void PutSmall(std::string* out, auto... numbers) {
  (out->push_back(static_cast<char>(numbers)), ...);
}

void PutContext(const CausalContext& context, std::string* out) {
  std::string encoded;
  EncodeContext(context, &encoded);
  PutBytes(out, encoded);
}

void PutHead(CallKind kind, const Key& key, uint8_t r, uint8_t w, std::string* out) {
  PutSmall(out, kind);
  PutVarint(out, key.db);
  PutBytes(out, key.bytes);
  PutSmall(out, r, w);
}

bool DecodePut(Reader* in, PutOperation* put) {
  put->kind = in->Byte() == static_cast<uint8_t>(Kind::kValue) ? Kind::kValue : Kind::kTombstone;
  put->expires_at_ms = static_cast<int64_t>(in->Varint());
  if (in->done()) return put->expires_at_ms >= 0;
  auto context = DecodeContext(in->Bytes());
  Boxed<Counter> cuts;
  if (!context || !DecodeReplaces(in->Bytes(), &put->replaces, &cuts)) return false;
  put->context = *std::move(context);
  return put->expires_at_ms >= 0;
}

void PutRead(const ReadAnswer& read, std::string* out) {
  PutVarint(out, read.watched);
  PutVarint(out, read.use.idle_s);
  PutVarint(out, read.use.frequency);
  EncodeObject(read.object, out);
}

decltype(Answer::result) ReadResult(ResultKind kind, Reader* in) {
  switch (kind) {
    case ResultKind::kRead: {
      ReadAnswer read{.object = {}, .replicas = {}, .watched = in->Varint()};
      read.use.idle_s = static_cast<uint32_t>(in->Varint());
      read.use.frequency = static_cast<uint8_t>(in->Varint());
      if (!DecodeObject(in->rest(), &read.object)) break;
      return read;
    }
    case ResultKind::kPut: {
      const bool is_fresh = in->Byte() != 0;
      auto context = DecodeContext(in->Bytes());
      if (!context) break;
      return PutAnswer{*std::move(context), is_fresh};
    }
    case ResultKind::kDelete: return DeleteAnswer{in->Byte() != 0};
    case ResultKind::kProgram: {
      ProgramAnswer ran;
      ran.outcome.hits = static_cast<uint32_t>(in->Varint());
      ran.outcome.misses = static_cast<uint32_t>(in->Varint());
      if (!DecodeOutcome(in->rest(), &ran.outcome)) break;
      return ran;
    }
    case ResultKind::kNoQuorum:
      return NoQuorum{static_cast<char>(in->Byte()), in->Byte(), in->Byte()};
    case ResultKind::kScattered: return Scattered{};
    case ResultKind::kError: {
      const ErrorCode code = std::min(static_cast<ErrorCode>(in->Byte()), ErrorCode::kBusy);
      return Status{code, std::string(in->rest())};
    }
    case ResultKind::kUnknown: break;
  }
  return Unknown{};
}

}  // namespace

EncodedOperation EncodeOperation(const ClientOp& op, int64_t mono_us) {
  EncodedOperation encoded;
  std::string* const out = &encoded.operation;
  PutSmall(out, op.sites);
  if (const auto* const read = std::get_if<ReadOperation>(&op.operation)) {
    PutHead(CallKind::kRead, read->key, read->r, 0, out);
    PutSmall(out, read->peeks, read->watches);
  } else if (const auto* const put = std::get_if<PutOperation>(&op.operation)) {
    PutHead(CallKind::kPut, put->key, 0, put->w, out);
    PutSmall(out, put->kind);
    PutVarint(out, static_cast<uint64_t>(put->expires_at_ms));
    encoded.bytes = put->bytes;
    if (!put->context) return encoded;
    PutContext(*put->context, out);
    std::string replaces;
    EncodeReplaces(put->replaces, {}, &replaces);
    PutBytes(out, replaces);
  } else if (const auto* const removal = std::get_if<DeleteOperation>(&op.operation)) {
    PutHead(CallKind::kDelete, removal->key, removal->r, removal->w, out);
  } else {
    const auto& program = std::get<ProgramOperation>(op.operation);
    PutHead(CallKind::kProgram, program.key, program.r, program.w, out);
    PutVarint(out,
              program.asked_us == 0 ? 0 : static_cast<uint64_t>(mono_us - program.asked_us) + 1);
    encoded.bytes = program.call;
  }
  return encoded;
}

std::optional<ClientOp> DecodeOperation(std::string_view operation, Bytes bytes, int64_t mono_us) {
  Reader in(operation);
  ClientOp op{.operation = {}, .sites = in.Byte()};
  const auto kind = static_cast<CallKind>(in.Byte());
  const uint64_t db = in.Varint();
  Key key{static_cast<uint32_t>(db), std::string(in.Bytes())};
  const uint8_t r = in.Byte();
  const uint8_t w = in.Byte();
  if (!MayName(db, key.bytes) || kind > CallKind::kProgram) return std::nullopt;
  if (kind == CallKind::kRead) {
    op.operation = ReadOperation{std::move(key), r, false, in.Byte() != 0, in.Byte() != 0};
  } else if (kind == CallKind::kPut) {
    PutOperation put{.key = std::move(key), .context = {}, .bytes = std::move(bytes), .w = w};
    if (!DecodePut(&in, &put)) return std::nullopt;
    op.operation = std::move(put);
  } else if (kind == CallKind::kDelete) {
    op.operation = DeleteOperation{std::move(key), r, w};
  } else {
    const auto waited_us =
        static_cast<int64_t>(std::min(in.Varint(), static_cast<uint64_t>(mono_us)));
    op.operation = ProgramOperation{std::move(key),
                                    std::move(bytes),
                                    r,
                                    w,
                                    0,
                                    {},
                                    waited_us == 0 ? 0 : mono_us - waited_us + 1};
  }
  return in.ok() && in.done() ? std::optional(std::move(op)) : std::nullopt;
}

std::string EncodeResult(const Answer& answer) {
  std::string out;
  const auto begin = [&](ResultKind kind) {
    out.clear();
    PutSmall(&out, kind, answer.sloppy);
  };
  begin(ResultKind::kUnknown);
  if (const auto* const read = std::get_if<ReadAnswer>(&answer.result)) {
    begin(ResultKind::kRead);
    // A page of a collection may be damaged.
    if (!RunInterruptible([&] { PutRead(*read, &out); })) begin(ResultKind::kUnknown);
  } else if (const auto* const put = std::get_if<PutAnswer>(&answer.result)) {
    begin(ResultKind::kPut);
    PutSmall(&out, put->fresh);
    PutContext(put->context, &out);
  } else if (const auto* const removal = std::get_if<DeleteAnswer>(&answer.result)) {
    begin(ResultKind::kDelete);
    PutSmall(&out, removal->deleted);
  } else if (const auto* const ran = std::get_if<ProgramAnswer>(&answer.result)) {
    begin(ResultKind::kProgram);
    PutVarint(&out, ran->outcome.hits);
    PutVarint(&out, ran->outcome.misses);
    EncodeOutcome(ran->outcome, &out);
  } else if (const auto* const quorum = std::get_if<NoQuorum>(&answer.result)) {
    begin(ResultKind::kNoQuorum);
    PutSmall(&out, quorum->which, quorum->needed, quorum->answered);
  } else if (std::holds_alternative<Scattered>(answer.result)) {
    begin(ResultKind::kScattered);
  } else if (const auto* const status = std::get_if<Status>(&answer.result)) {
    begin(ResultKind::kError);
    PutSmall(&out, status->code);
    out += status->message;
  }
  return out;
}

Answer DecodeResult(std::string_view result) {
  Reader in(result);
  const auto kind = static_cast<ResultKind>(in.Byte());
  const bool is_sloppy = in.Byte() != 0;
  Answer answer{.result = ReadResult(kind, &in), .sloppy = is_sloppy};
  if (!in.ok()) answer.result = Unknown{};
  return answer;
}

}  // namespace cartwheel::sites
