// Direct paths: GET, SET, SETEX, DEL, MGET and MSET without a home. A plain SET needs no read, and
// each key gets its own operation. In three cases the command's program runs at the home instead.
// Its several keys share a slot and must be atomic. It depends on what it reads. Or it must keep
// its place among the pipelined writes of its slot (server/pipeline/key_order.h).
#include <algorithm>
#include <memory>
#include <string>
#include <unordered_set>
#include <utility>
#include <vector>

#include "commands/key_options.h"
#include "commands/programs.h"
#include "server/commands/families.h"
#include "server/execution/command.h"
#include "server/execution/programs.h"
#include "server/execution/replies.h"

namespace cartwheel {
namespace {

void ReplyString(Call& call, const Sibling* newest) {
  if (newest == nullptr) return call.Reply().Null();
  call.Reply().Bulk(newest->bytes);
}

// The call's keys, if one of them has a resolver.
struct ResolvedKeys : CallState {
  std::vector<std::string> names;
};

[[gnu::noinline]] void KeepKeysForResolvers(Call& call) {
  const auto keys = call.args().subspan(1);
  const Resolvers& resolvers = call.server().node->cluster().state().resolvers;
  const auto has_one = [&](std::string_view key) {
    return FindResolver(resolvers, {call.db(), key});
  };
  if (std::ranges::none_of(keys, has_one)) return;
  auto state = std::make_unique<ResolvedKeys>();
  state->names.assign(keys.begin(), keys.end());
  call.state = std::move(state);
}

void PrepareResolvers(Call& call) {
  if (!call.server().node->cluster().state().resolvers.empty()) KeepKeysForResolvers(call);
}

// Chunks may be many, or cold, and a resolver may take long.
bool NeedsProgram(const Call& call, const Object& object) {
  return IsChunked(object) || (object.siblings.size() > 1 && call.state != nullptr);
}

// Lets the command's program make the reply, in slices if need be.
[[gnu::noinline]] void ReplyByProgram(Call& call, std::span<Answer> answers) {
  std::vector<Object> objects;
  for (Answer& answer : answers) {
    objects.push_back(std::move(std::get<ReadAnswer>(answer.result).object));
  }
  std::vector<std::string> names;
  if (call.state != nullptr) names = std::move(call.StateAs<ResolvedKeys>().names);
  RunOnObjects(call, std::move(objects), std::move(names));
}

void ReplyValue(Call& call, Answer& answer) {
  const ReadAnswer* read = call.Expect<ReadAnswer>(answer);
  if (read == nullptr) return;
  if (NeedsProgram(call, read->object)) [[unlikely]]
    return ReplyByProgram(call, {&answer, 1});
  if (HoldsCollection(call, *read)) return call.Error(kWrongType);
  ReplyString(call, NewestOf(call, *read));
}

void Get(Call& call) {
  if (IsInStrictDatabase(call)) return RunProgram(call);
  PrepareResolvers(call);
  call.Start(ReadOperation{call.KeyAt(1), call.r(), false}, ReplyValue);
}

void StartSet(Call& call, size_t value, int64_t expires_at_ms) {
  if (call.place().at_home || IsInStrictDatabase(call)) return RunPlainWriteAtHome(call);
  if (expires_at_ms != 0 && call.imports()) {  // as Execution::KeptExpiry does
    expires_at_ms = std::max(expires_at_ms, call.ViewOf(call.db()).wall_ms + 1);
  }
  call.Start(PutOperation{call.KeyAt(1), std::nullopt, Kind::kValue, call.ValueAt(value),
                          expires_at_ms, call.w()},
             ReplyPutOk);
}

void StartExpiringSet(Call& call, size_t value, const ExpiryWord& expiry) {
  const auto time = ExpiryTime(expiry, call.command().name, call.now().wall_ms);
  time ? StartSet(call, value, *time) : call.Error(time.error().message);
}

void Set(Call& call) {
  if (call.arg_count() == 3) return StartSet(call, 2, 0);
  const auto options = ParseSetOptions(call.args().subspan(3));
  if (!options || options->flags != 0) return RunProgram(call);
  StartExpiringSet(call, 2, options->expiry);
}

void SetExpiring(Call& call) {
  const bool seconds = call.command().name == "setex";
  StartExpiringSet(call, 3, {.given = true, .seconds = seconds, .number = call.arg(2)});
}

// True if the command has several keys that all share a slot. Its program is then atomic.
bool IsOneMoment(Call& call) {
  if (IsInStrictDatabase(call)) return true;
  const KeyRange& keys = call.command().keys[0];
  const Node& node = *call.server().node;
  if (call.arg_count() <= 1 + static_cast<size_t>(keys.step) || !node.cluster().serves())
    return false;
  const uint16_t slot = node.keys().SlotOf(KeyName(call.db(), call.arg(1)));
  bool shared = true;
  ForEachKey(keys, call.args(), [&](size_t index) {
    shared = shared && node.keys().SlotOf(KeyName(call.db(), call.arg(index))) == slot;
  });
  return shared;
}

void ReplyDeletedCount(Call& call) {
  if (!call.ExpectAll<DeleteAnswer>()) return;
  const auto& answers = call.answers();
  call.Reply().Integer(std::count_if(answers.begin(), answers.end(), [](const Answer& answer) {
    return std::get<DeleteAnswer>(answer.result).deleted;
  }));
}

void Del(Call& call) {
  if (call.place().at_home || IsOneMoment(call)) return RunProgram(call);
  // A key that is named twice is deleted, and counted, once.
  std::unordered_set<std::string_view> seen;
  for (size_t index = 1; index < call.arg_count(); ++index) {
    if (!seen.insert(call.arg(index)).second) continue;
    call.Join(DeleteOperation{call.KeyAt(index), call.r(), call.w()}, ReplyDeletedCount);
  }
}

void ReplyValues(Call& call) {
  if (!call.ExpectAll<ReadAnswer>()) return;
  const auto needs_program = [&call](const Answer& answer) {
    return NeedsProgram(call, std::get<ReadAnswer>(answer.result).object);
  };
  if (std::ranges::any_of(call.answers(), needs_program))
    return ReplyByProgram(call, call.answers());
  call.Reply().Reserve(call.joined_bytes());
  call.Reply().Array(call.answers().size());
  for (const Answer& answer : call.answers()) {
    const auto& read = std::get<ReadAnswer>(answer.result);
    const bool is_collection = HoldsCollection(call, read);
    call.server().counters.keyspace_hits += is_collection ? 1 : 0;
    ReplyString(call, is_collection ? nullptr : NewestOf(call, read));
  }
}

void MGet(Call& call) {
  if (IsOneMoment(call)) return RunProgram(call);
  PrepareResolvers(call);
  for (size_t index = 1; index < call.arg_count(); ++index) {
    call.Join(ReadOperation{call.KeyAt(index), call.r(), false}, ReplyValues);
  }
}

void ReplyAllPut(Call& call) {
  if (call.ExpectAll<PutAnswer>()) call.Reply().Ok();
}

// The operations run concurrently. So if a key is named twice, only its last value is written.
void MSet(Call& call) {
  if (call.arg_count() % 2 == 0 || IsOneMoment(call)) return RunProgram(call);
  if (call.place().at_home) return RunPlainWriteAtHome(call);
  std::unordered_set<std::string_view> seen;
  for (size_t pair = call.arg_count() / 2; pair > 0; --pair) {
    const size_t index = 2 * pair - 1;
    if (!seen.insert(call.arg(index)).second) continue;
    call.Join(PutOperation{call.KeyAt(index), std::nullopt, Kind::kValue, call.ValueAt(index + 1),
                           0, call.w()},
              ReplyAllPut);
  }
}

}  // namespace

Handler DirectPathOf(std::string_view name) {
  constexpr std::pair<std::string_view, Handler> kPaths[] = {
      {"get", Get}, {"set", Set},   {"setex", SetExpiring}, {"psetex", SetExpiring},
      {"del", Del}, {"mget", MGet}, {"mset", MSet},         {"unlink", Del}};
  for (const auto& [command, handler] : kPaths) {
    if (command == name) return handler;
  }
  return nullptr;
}

}  // namespace cartwheel
