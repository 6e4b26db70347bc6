// What level 3 adds for mixed runs: long commands and replies, texts of scripts, and unlogged
// reads.
#include <gtest/gtest.h>

#include <string>

#include "cluster/messages/messages.h"
#include "cluster/programs/in_place/batch_coding.h"
#include "cluster/programs/in_place/script_texts.h"
#include "cluster/strict/shared/calls.h"
#include "commands/programs.h"
#include "commands/scripting/script_engine.h"
#include "tests/unit/cluster/messages/frame_reader.h"
#include "tests/unit/formats/samples.h"

namespace cartwheel::frozen {
namespace {

void CheckLongCommand(const std::string& name, const CommandRun& run,
                      const CommandRun::Command& command, Samples* samples) {
  std::string bytes;
  AppendCommand(run, command, &bytes);
  samples->Check("command." + name, bytes, [&](const std::string& frozen) {
    Reader in(frozen);
    CommandRun read;
    if (!strict::LaneCall::IsCommand(frozen) || !ReadCommand(&in, &read) || !in.done())
      return false;
    const CommandRun::Command& got = read.commands[0];
    return read.words == run.words && got.db == command.db && got.resp == command.resp &&
           got.flags == command.flags && got.queued == command.queued &&
           got.keys.count == command.keys.count;
  });
}

void CheckLongCommands(Samples* samples) {
  CommandRun run;
  run.words = {"get", "key"};
  CommandRun::Command command{
      .row = FindProgram("get"), .at = {}, .db = 15, .words = 2, .keys = {1, 1}};
  const auto check = [&](const std::string& name, CommandRun::Flag flag) {
    command.flags = flag;
    CheckLongCommand(name, run, command, samples);
  };
  check("wants_events", CommandRun::kWantsEvents);
  check("no_touch", CommandRun::kNoTouch);
  check("imports", CommandRun::kImports);
  check("keeps_order", CommandRun::kKeepsOrder);
  check("may_repeat", CommandRun::kMayRepeat);

  run.words = {"get", "key", "append", "other", ""};
  run.Queue(*FindProgram("append"), 3, &command);
  command.resp = Resp::k3;
  check("transaction", CommandRun::kTransaction);

  run.words = {"evalsha", "sha", "1", "key", "rights"};
  command = {.row = FindProgram("evalsha"), .at = {}, .words = 4, .keys = {}};
  command.keys = KeysOf(*command.row, run.WordsOf(command));
  check("script", CommandRun::kHasRights);
}

void CheckLongReply(Samples* samples) {
  ProgramOutcome outcome;
  outcome.reply = "+OK\r\n-ERR\r\n";
  outcome.ends = {5, 11};
  outcome.changed = true;
  outcome.hits = 300;
  outcome.misses = 400;
  std::string bytes;
  AppendReply(200, outcome, true, &bytes);
  samples->Check("reply", bytes, [&](const std::string& frozen) {
    Reader in(frozen);
    const BatchReply reply = ReadReply(&in);
    return in.done() && reply.index == 200 && reply.is_long && reply.Outcome() == outcome;
  });
}

void CheckScriptTexts(Samples* samples) {
  ScriptEngine sender;
  const std::string script = sender.Load("return 1").value()->sha;
  const std::string library(40, 'a');
  sender.PinLibrary(library, "library");
  ScriptNames names = {script, library};
  samples->Check("texts", SentScripts().TextsFor(1, &sender, 0, &names),
                 [&](const std::string& frozen) {
                   ScriptEngine home;
                   return TakeScriptTexts(frozen + "commands", &home) == "commands" &&
                          home.Find(script) != nullptr && home.TextOfLibrary(library) == "library";
                 });
}

void CheckCallThatKeepsOrder(Samples* samples) {
  ProgramCall call;
  call.keeps_order = call.imports = true;
  call.rights = "rights";
  call.commands.push_back({15, FindProgram("get"), {"get", "key"}});
  std::string bytes;
  EncodeCall(call, &bytes);
  samples->Check("call.keeps_order", WithNoTouch(bytes), [](const std::string& frozen) {
    ProgramCall read;
    return DecodeCall(frozen, &read) && read.keeps_order && read.imports && read.no_touch &&
           read.rights == "rights";
  });
}

void CheckSameSlots(Samples* samples) {
  std::string frame;
  Encode(ConfirmRequest{.request = 0x1001,
                        .epoch = 0x1002,
                        .keys = "keys",
                        .has_sums = true,
                        .wants_same_slots = true},
         &frame);
  samples->Check("ConfirmRequest.wants_same_slots", frame, [](const std::string& frozen) {
    ConfirmRequest read;
    return Decode(FrameReader(frozen).fields(), &read) && read.wants_same_slots && read.has_sums &&
           !read.peeks;
  });
  ConfirmResponse response;
  response.slot_sum = 0x1003;
  response.same_slots = ConfirmResponse::BitOf(0x1004) | ConfirmResponse::BitOf(127);
  frame.clear();
  Encode(response, &frame);
  samples->Check("ConfirmResponse.same_slots", frame, [](const std::string& frozen) {
    ConfirmResponse read;
    return Decode(FrameReader(frozen).fields(), &read) && read.slot_sum == 0x1003 &&
           read.same_slots == 0x8000000000000010;
  });
}

void CheckUnloggedRead(Samples* samples) {
  const auto reads_as = [](strict::ReplyKind kind, std::string_view text) {
    return [kind, text](const std::string& frozen) {
      Reader in(frozen);
      const auto reply = strict::LaneReply::Read(&in);
      return in.done() && reply.kind == kind && reply.number == 300 && reply.text == text;
    };
  };
  std::string bytes;
  strict::LaneReply{strict::ReplyKind::kRead, 300, false, 2, 3, "reply"}.AppendTo(&bytes);
  samples->Check("lane_reply.read", bytes, reads_as(strict::ReplyKind::kRead, "reply"));
  samples->Check("lane_reply.again", strict::StoredReplies(Bytes(bytes), true),
                 reads_as(strict::ReplyKind::kAgain, ""));
}

TEST(FormatOfBatches, AtLevel3StaysAsFrozen) {
  Samples samples(3, "mixed_runs");
  for (const auto check : {CheckLongCommands, CheckLongReply, CheckScriptTexts,
                           CheckCallThatKeepsOrder, CheckSameSlots, CheckUnloggedRead})
    check(&samples);
}

}  // namespace
}  // namespace cartwheel::frozen
