// The messages of programs, of their homes, and of the clients that wait (frame.h has the
// frames).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "cluster/api/types.h"
#include "cluster/messages/frame.h"
#include "cluster/messages/transit.h"
#include "commands/execution.h"

namespace cartwheel {

// Asks the home of a slot to run a program (cluster/programs/home/home.h). The home refuses
// a request that was delayed for long.
struct ProgramRequest {
  static constexpr uint8_t kType = 61;
  uint64_t request = 0;
  uint64_t epoch = 0;
  uint16_t slot = 0;
  uint8_t r = 0;
  uint8_t w = 0;
  uint8_t passed = 0;      // how many nodes have passed it on
  bool when_full = false;  // all nodes are full, but the program needs no room: run it
  Stamp stamp;
  std::string_view call = {};  // a ProgramCall, encoded
  TicketId ticket = {};        // if its client may wait
  uint64_t since = 0;          // since when the client has waited; 0: not yet
  uint64_t name = 0;           // for witnesses; a new one each time that its coordinator sends it
  int64_t age_us = 0;          // the age of that name, if another node passes the program on
  // The coordinator's placement, or 0 while the ring is in motion. Another placement would have
  // other witnesses.
  uint64_t placement = 0;

  std::string_view& body() { return call; }
};
enum class ProgramStatus : uint8_t {
  kDone = 0,
  kNoQuorum = 1,
  kFailed = 2,
  kTooMany = 3,
  kFull = 4,
  kElsewhere = 5,  // another node is the slot's home: nothing was done
  kLate = 6,       // the request had waited for too long: nothing was done
  kScattered = 7,  // it names keys of other slots: nothing was done
  kUnderWay = 8,   // no answer yet: a large value or a long program takes its time
  kWaits = 9,      // it has found nothing and written nothing: its home keeps the client's ticket
  kBusy = 10,      // as in MintStatus, and `reply` says why: nothing was done
  kApart = 11,     // only within a node: this call of a transaction needs a round of its own
};
struct ProgramResponse {
  static constexpr uint8_t kType = 62;
  uint64_t request = 0;
  ProgramStatus status = ProgramStatus::kFailed;
  char which = 'R';  // with kNoQuorum
  uint8_t needed = 0;
  uint8_t answered = 0;
  bool sloppy = false;     // fallbacks made up its quorums
  uint64_t placement = 0;  // as the answering node knows it
  uint64_t bytes = 0;      // with kUnderWay: the size of the large value
  ProgramOutcome outcome;  // with kFailed and kTooMany, `reply` says why
  // With kWaits. `reply` is then the call to run next time, or empty if its words stay the same.
  NodeId home = 0;          // the node that keeps the ticket; also ProgramAnswer::home
  uint64_t since = 0;       // a hybrid time
  uint64_t timeout_ms = 0;  // Waiting::timeout_ms
  uint16_t slot = 0;

  std::string& body() { return outcome.reply; }
};

// From a home to a waiting client's coordinator: "One of its keys may have something. Send the
// program again." The home runs the woken clients' programs before others.
struct TicketWake {
  static constexpr uint8_t kType = 68;
  uint64_t epoch = 0;
  uint64_t ticket = 0;  // 0: "I have lost tickets of yours. Renew them all."
};
// To the home that keeps a ticket: "This client does not wait any more."
struct TicketReturn {
  static constexpr uint8_t kType = 69;
  uint64_t epoch = 0;
  uint64_t ticket = 0;
};
// A coordinator asks a home: "Is this the sum of my tickets?" If it is not, the coordinator sends
// the list. So no ticket stays lost for long.
struct TicketsRequest {
  static constexpr uint8_t kType = 70;
  uint64_t epoch = 0;
  bool listed = false;
  uint64_t sum = 0;          // TicketSum of each, added up
  std::string_view tickets;  // when they are listed: varints
};
struct TicketsResponse {
  static constexpr uint8_t kType = 71;
  bool same = false;
  std::string_view missing;  // the listed tickets that the home lacks: varints
};

// "Do you have versions of these keys that I lack?" A fallback answers with the copies that it
// keeps for others.
struct ConfirmRequest {
  static constexpr uint8_t kType = 63;
  uint64_t request = 0;
  uint64_t epoch = 0;
  bool fallback = false;
  std::string_view keys;        // cluster/messages/asked_key.h
  std::string_view names = {};  // of the programs, for Witness::Note
  uint16_t slot = 0;            // the round's first slot
  bool peeks = false;           // it is no use of the keys
  bool has_sums = false;
  bool wants_same_slots = false;   // only with has_sums
  bool only_checks_names = false;  // a vote will note them (level 5)
};
struct ConfirmResponse {
  static constexpr uint8_t kType = 64;
  uint64_t request = 0;
  bool failed = false;
  bool behind = false;            // may lack acknowledged writes, so does not count
  bool knows_all = false;         // the node has a version of every key
  uint64_t placement = 0;         // as the answering node knows it
  std::string_view objects = {};  // { index:varint object:bytes }, of the keys that differ
  std::string_view denied = {};   // the names of programs that must not run
  int64_t denied_for_us = 0;      // Witness::DeniedForUs
  uint64_t slot_sum = 0;          // of all keys in that slot
  std::string_view floors = {};   // of a cache: NodeContext::FloorOf of each key, as varints
  uint16_t slot = 0;
  // If the question wants it: a slot's bit is clear if its sum differs. Slots may share a bit.
  uint64_t same_slots = 0;

  static uint64_t BitOf(uint16_t slot) { return uint64_t{1} << slot % 64; }
  std::string_view& body() { return objects; }
};

// "Merge all of these objects into your copies at once." Carries the writes of a round.
struct WritesRequest {
  static constexpr uint8_t kType = 65;
  uint64_t request = 0;  // answered by a MergeResponse
  uint64_t epoch = 0;
  NodeId hint_for = 0;  // as in MergeRequest
  Stamp stamp;
  std::string_view writes = {};    // { db:varint key:bytes length:fixed32 object }
  std::string_view receipts = {};  // for Witness::Keep
  std::string_view pops = {};      // of the home's own clients, for PopKeeper::KeepAll
  uint16_t slot = 0;               // the round's first slot
  bool is_plain = false;           // these are SETs, which keep no order by slot
  NodeId answer_to = 0;            // MintsRequest::spreads; 0: the sender gets the answer

  std::string_view& body() { return writes; }
};

// "The home of these programs is silent. What have you seen of them?" (cluster/shared/witness.h)
struct InquiryRequest {
  static constexpr uint8_t kType = 80;
  uint64_t epoch = 0;
  std::string_view names;
};
struct InquiryResponse {
  static constexpr uint8_t kType = 81;
  uint64_t placement = 0;    // as the answering node knows it
  int64_t noted_for_us = 0;  // Witness::NotedForUs
  std::string_view denied;   // names
  std::string_view receipts;
};
// The outcome in a receipt.
void EncodeOutcome(const ProgramOutcome& outcome, std::string* out);
bool DecodeOutcome(std::string_view bytes, ProgramOutcome* outcome);

// "These pops have reached their clients, or I put them back. Keep them no longer."
// (cluster/programs/waiting/pop_keeper.h)
struct PopsSettled {
  static constexpr uint8_t kType = 82;
  uint64_t epoch = 0;
  std::string_view names;
};

// A keeper of pops asks: "I do not hear this node. Do you?"
struct SilenceRequest {
  static constexpr uint8_t kType = 83;
  uint64_t epoch = 0;
  NodeId node = 0;
};
struct SilenceResponse {
  static constexpr uint8_t kType = 84;
  static constexpr uint64_t kNeverHeard = uint64_t{1} << 60;
  NodeId node = 0;
  uint64_t silent_us = 0;
};

// "I cannot reach this node. Can you, and is it on duty?" (cluster/programs/home/indirect_probe.h)
struct ReachRequest {
  static constexpr uint8_t kType = 85;
  uint64_t request = 0;
  uint64_t epoch = 0;
  NodeId node = 0;
};
struct ReachResponse {
  static constexpr uint8_t kType = 86;
  uint64_t request = 0;
  NodeId node = 0;
  bool hears = false;
};

// The sender stops or resumes running programs as a home (cluster/requests/home_duty.h).
struct DutyNotice {
  static constexpr uint8_t kType = 66;
  uint64_t epoch = 0;
  bool off_duty = false;
  Stamp stamp;
};
// The sender follows the notice with that stamp, and has nothing under way that contradicts it.
// This message travels as a request, so it arrives after all programs that were sent before it.
struct DutyHeard {
  static constexpr uint8_t kType = 67;
  uint64_t epoch = 0;
  Stamp stamp;
};

}  // namespace cartwheel
