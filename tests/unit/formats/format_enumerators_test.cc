// The numbers of the enumerators on the bus. A message's sample has only one of each list.
#include <gtest/gtest.h>

#include <string>

#include "cluster/membership/control_messages.h"
#include "cluster/messages/messages.h"
#include "commands/notification.h"
#include "tests/unit/formats/frozen_values.h"
#include "tests/unit/formats/samples.h"

namespace cartwheel::frozen {
namespace {

TEST(FormatOfMessages, EnumeratorsKeepTheirNumbers) {
  Samples samples(0, "enumerators");
  const auto check = [&samples](const std::string& name, auto... values) {
    samples.Check(name, BytesOfNumbers({static_cast<uint64_t>(values)...}));
  };
  check("ReadStatus", ReadStatus::kObject, ReadStatus::kSame, ReadStatus::kNothing,
        ReadStatus::kFailed);
  check("MintStatus", MintStatus::kMinted, MintStatus::kTooMany, MintStatus::kFull,
        MintStatus::kFailed, MintStatus::kPassed, MintStatus::kCollection, MintStatus::kHeld,
        MintStatus::kBusy, MintStatus::kPrepared);
  check("ProgramStatus", ProgramStatus::kDone, ProgramStatus::kNoQuorum, ProgramStatus::kFailed,
        ProgramStatus::kTooMany, ProgramStatus::kFull, ProgramStatus::kElsewhere,
        ProgramStatus::kLate, ProgramStatus::kScattered, ProgramStatus::kUnderWay,
        ProgramStatus::kWaits, ProgramStatus::kBusy);
  check("TreeLevel", TreeLevel::kRoot, TreeLevel::kPartition, TreeLevel::kSlot, TreeLevel::kBucket,
        TreeLevel::kLeaf, TreeLevel::kMissed);
  check("TreeStatus", TreeStatus::kHere, TreeStatus::kRefused, TreeStatus::kBusy);
  check("TransferStatus", TransferStatus::kGiven, TransferStatus::kRefused, TransferStatus::kLater);
  check("JoinStatus", JoinStatus::kJoined, JoinStatus::kRefused, JoinStatus::kOtherRing);
  check("ScriptKind", ScriptKind::kNone, ScriptKind::kScript, ScriptKind::kFunction);
  check("KeyType", KeyType::kNone, KeyType::kHash, KeyType::kSet, KeyType::kSortedSet,
        KeyType::kList, KeyType::kStream, KeyType::kString);
  check("Notification", kNotifyGeneric, kNotifyString, kNotifyList, kNotifySet, kNotifyHash,
        kNotifySortedSet, kNotifyExpired, kNotifyEvicted, kNotifyStream, kNotifyMiss, kNotifyNew);
}

TEST(FormatOfMessages, EnumeratorsOfLevel3KeepTheirNumbers) {
  Samples samples(3, "enumerators");
  const auto check = [&samples](const std::string& name, auto... values) {
    samples.Check(name, BytesOfNumbers({static_cast<uint64_t>(values)...}));
  };
  check("BackupScope", BackupScope::kAll, BackupScope::kNotStrict, BackupScope::kRank,
        BackupScope::kCopy);
  check("MatchesStatus", MatchesStatus::kDone, MatchesStatus::kWorks, MatchesStatus::kBuilds,
        MatchesStatus::kRefused, MatchesStatus::kPastMemory, MatchesStatus::kTooLarge);
  check("SwitchStep", SwitchStep::kTellMode, SwitchStep::kFindKey, SwitchStep::kDrain,
        SwitchStep::kSendOn, SwitchStep::kSeal);
  check("Notification", kNotifyModule);
}

}  // namespace
}  // namespace cartwheel::frozen
