// Optional ends of calls, batches and messages: the bounds of reads, conflicts, a console's port.
#include <gtest/gtest.h>

#include <string>

#include "cluster/messages/backup_messages.h"
#include "cluster/messages/batch_messages.h"
#include "cluster/messages/messages.h"
#include "cluster/programs/in_place/batch_coding.h"
#include "commands/programs.h"
#include "tests/unit/cluster/messages/frame_reader.h"
#include "tests/unit/formats/samples.h"

namespace cartwheel::frozen {
namespace {

constexpr ReplyBound kFrozenBound{14};

template <typename Message>
void CheckBoundedMessage(Samples* samples, const std::string& name, const Message& message) {
  std::string written;
  Encode(message, &written);
  samples->Check(name, written, [&written](const std::string& frozen) {
    std::string again;
    const FrameReader frame(frozen);
    if (Message read; Decode(frame.fields(), &read)) Encode(read, &again);
    return again == written;
  });
}

void CheckBoundedCalls(Samples* samples) {
  CommandRun run;
  run.words = {"GET", "key"};
  run.commands.push_back(
      {.row = FindProgram("get"), .at = {}, .words = 2, .keys = {1, 1}, .bound = kFrozenBound});
  std::string command;
  AppendCommand(run, run.commands[0], &command);
  samples->Check("command", command, [](const std::string& frozen) {
    Reader in(frozen);
    CommandRun read;
    return ReadCommand(&in, &read) && in.done() && read.commands[0].bound == kFrozenBound &&
           read.commands[0].flags == 0;
  });
  samples->Check("call", WithNoTouch(CallOf(run, run.commands[0])), [](const std::string& frozen) {
    ProgramCall call;
    return DecodeCall(frozen, &call) && call.bound == kFrozenBound && call.no_touch;
  });
}

TEST(FormatOfBounds, AtLevel4StaysAsFrozen) {
  Samples samples(4, "reply_bounds");
  CheckBoundedCalls(&samples);
  samples.Check("refusal", RefusalOf(70'000),
                [](const std::string& frozen) { return RefusedBytes(frozen) == 70'000; });
  CheckBoundedMessage(&samples, "ReadRequest",
                      ReadRequest{.request = 1, .key = "key", .bound = kFrozenBound});
  CheckBoundedMessage(&samples, "SameRequest",
                      SameRequest{.request = 1, .keys = "keys", .bound = kFrozenBound});
  CheckBoundedMessage(&samples, "ValuesRequest",
                      ValuesRequest{.request = 1, .keys = "keys", .bound = kFrozenBound});
  CheckBoundedMessage(&samples, "LargeAnswer",
                      LargeAnswer{.request = 1, .bytes = 70'000, .is_refusal = true});
}

TEST(FormatOfConflicts, StaysAsFrozen) {
  Samples samples(4, "conflicts");
  CheckBoundedMessage(&samples, "ScanRequest",
                      ScanRequest{.request = 1, .count = 10, .conflicts = true});
  CheckBoundedMessage(&samples, "BackupResponse",
                      BackupResponse{.backup = 1, .has_unresolved = true});
  Pong pong{.stamp = {}, .release = {4, VersionNumber(0, 1, 0)}, .time = {.is_known = true}};
  pong.vitals.notices.conflicts = {.copies = 300, .resolver_failed_ms = 70'000};
  CheckBoundedMessage(&samples, "Pong", pong);
}

TEST(FormatOfConsolePort, StaysAsFrozen) {
  Samples samples(5, "console_port");
  Pong pong{.stamp = {}, .release = {5, VersionNumber(0, 6, 0)}, .time = {.is_known = true}};
  pong.vitals.notices.console = {.port = 8001, .has_tls = true};
  CheckBoundedMessage(&samples, "Pong", pong);
}

TEST(FormatOfNamedMaster, StaysAsFrozen) {
  Samples samples(5, "named_master");
  Pong pong{.stamp = {}, .release = {5, VersionNumber(0, 6, 0)}, .time = {.is_known = true}};
  pong.vitals.notices.named_master = 70'000'000;
  CheckBoundedMessage(&samples, "Pong", pong);
}

}  // namespace
}  // namespace cartwheel::frozen
