// The frames and fields of level 5, for format_messages_test.cc.
#include "cluster/membership/control_messages.h"
#include "cluster/messages/messages.h"
#include "cluster/messages/option_messages.h"
#include "tests/unit/formats/frames.h"
#include "tests/unit/formats/frozen_values.h"

namespace cartwheel::frozen {

void CheckFramesOfLevel5(Frames* frames) {
  constexpr uint64_t kId = 0x1001;
  constexpr uint64_t kOfState = 0x1002;
  constexpr uint64_t kRingId = 0x0102030405060708;
  constexpr Stamp kSent = {0x1006, 0x1007};
  frames->Check("SeedAnswer.level",
                SeedAnswer{.asked = "asked", .settings = {}, .refusal = {}, .level = 300});
  frames->Check("ScriptsRequest.libraries_changed",
                ScriptsRequest{.request = kId, .epoch = kOfState, .libraries_changed = true});
  frames->Check("SyncRequest.skips_sync", SyncRequest{kId, kOfState, "keys", "slots", true});
  frames->Check("Ping.voted", Ping{1, 2, kSent, false, false, {5, 6}, 0, "", kRingId, 300, 400});
  frames->Check("Pong.forgotten", Pong{1, kWallMs, kSent, false, {5, 6}, {}, {}, 300, 3});
  frames->CheckOfDriver("OptionsTold", OptionsTold{kId, 2, kOfState, 3, "values"});
  frames->Check("ReapRequest.latest", ReapRequest{.entries = "entries", .latest_ms = 300});
  frames->Check("ReapCommit.latest", ReapCommit{.stamp = {}, .entries = "e", .latest_ms = 300});
  frames->Check("MissesRequest.wants_relay", MissesRequest{.stamp = kSent, .wants_relay = true});
  frames->Check("MissesRequest.wants_request",
                MissesRequest{.stamp = kSent, .wants_request = true});
  frames->Check("MissesRequest.returns_leases",
                MissesRequest{.stamp = kSent, .returns_leases = true});
  frames->Check("MissesResponse.relayed",
                MissesResponse{kSent, 1, "notes", 2, "lapses", "keys", 3, true, "relayed"});
  frames->Check("VoteRequest",
                VoteRequest{kId, kOfState, 3, kSent, 300, true, false, true, true, false, false,
                            400, "names", "bases", "receipts", "pops", "writes"});
  frames->Check("VoteResponse",
                VoteResponse{kId, Vote::kDenied, 3, 300, "lacked", "denied", "holders"});
  frames->Check("VoteRequest.lazy", VoteRequest{.stamp = kSent, .is_lazy = true});
  frames->Check("CountResponse.lazy", CountResponse{kId, kOfState, "counts", true});
  frames->Check("ConfirmRequest.only_checks_names",
                ConfirmRequest{.keys = "keys", .names = "names", .only_checks_names = true});
  frames->Check("HandedRound", HandedRound{kOfState, kSent, 300, kRingId, "receipts", "writes"});
  constexpr TransactionHead kHead{kFirstTransaction + 1, kRingId, {5, 6}, 300};
  frames->Check("VoteRequest.transaction", VoteRequest{.stamp = kSent, .transaction = kHead});
  frames->Check("PrepareRequest", PrepareRequest{kOfState, kSent, kHead, kId, 2, 3, true, false,
                                                 true, true, "calls"});
  frames->Check("PrepareResponse", PrepareResponse{kHead.id, PrepareStatus::kTaken, 300, kOfState,
                                                   kId, 400, true, "promisers", "outcomes"});
  frames->Check("TransactionWord",
                TransactionWord{kOfState, kSent, kHead.id, Saying::kAskStored, 300, 400});
  frames->Check("TransactionVerdict", TransactionVerdict{kHead.id, true, false, true, 300});
  frames->Check("PrepareRequest.publishes",
                PrepareRequest{.stamp = kSent, .transaction = kHead, .publishes = true});
  frames->Check("PrepareResponse.has_published", PrepareResponse{.has_published = true});
  frames->Check("TransactionWord.delivered",
                TransactionWord{.stamp = kSent, .word = Saying::kDelivered});
  frames->Check("TransactionWord.ask_end",
                TransactionWord{.stamp = kSent, .word = Saying::kAskEnd});
  frames->Check("TransactionWord.warning",
                TransactionWord{.stamp = kSent, .word = Saying::kWarning});
  frames->Check("DeliveryQuery", DeliveryQuery{kId, kOfState, true});
  frames->Check("DeliveryReport", DeliveryReport{kId});
  frames->Check("StepRequest",
                StepRequest{kId, kRingId, 2, kOfState, StepPhase::kEnd, kId + 9, kWallMs, 300, 400,
                            500, true, false, true, "name", "partitions"});
  frames->Check("StepResponse", StepResponse{kRingId, 2, StepStatus::kRefused, true, false, true,
                                             false, kWallMs, "bytes"});
  frames->Check("BackupRequest.step", BackupRequest{.backup = kId, .step = BackupStep::kResume});
}

}  // namespace cartwheel::frozen
