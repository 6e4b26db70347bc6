// Forger: makes the frames that a broken or hostile member of a ring could send. It builds a frame
// of any type from things that the member has heard: its peers' requests, keys, versions and
// states. It mixes in numbers that no node sends. It can also change a real node's frame. Every
// message type needs a Fill, or the code does not compile.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/random.h"
#include "cluster/membership/control_messages.h"
#include "cluster/messages/messages.h"
#include "storage/collection/events.h"

namespace cartwheel {

// The victim's knowledge. Without it, the victim would refuse a frame at its first number.
struct Known {
  const ClusterState* state = nullptr;
  uint64_t placement = 0;
  Stamp stamp;  // as the sender would set it now
  int64_t wall_ms = 0;
};

class Forger {
 public:
  static constexpr size_t kDataTypes = std::variant_size_v<DataMessage>;
  static constexpr size_t kTypes = kDataTypes + std::variant_size_v<ControlMessage>;

  // The type of the frames that Make gives for a number below kTypes.
  static uint8_t TypeOf(size_t number);
  // The frame's type when a node can decode it, or 0.
  static uint8_t DecodedType(std::string_view frame);

  // Notes a frame that the member has received, or one of a strict database that it has sent.
  void Hear(std::string_view frame, bool is_own = false);
  std::string Make(size_t number, const Known& known, uint64_t seed);
  // The frame with a number or a field of it changed.
  std::string Change(std::string_view frame, uint64_t seed);

 private:
  static constexpr size_t kMostHeard = 16;

  template <typename... Messages>
  std::string MakeOneOf(const std::variant<Messages...>*, size_t which);
  template <typename Message>
  std::string FrameOf();

  void Fill(ReadRequest* m);
  void Fill(ReadResponse* m);
  void Fill(SameRequest* m);
  void Fill(SameResponse* m);
  void Fill(ValuesRequest* m);
  void Fill(ValuesResponse* m);
  void Fill(MatchesRequest* m);
  void Fill(MatchesResponse* m);
  void Fill(IndexesNotice* m);
  void Fill(LeaseRequest* m);
  void Fill(LeaseResponse* m);
  void Fill(LeaseReturn* m);
  void Fill(RevokeRequest* m);
  void Fill(RevokeResponse* m);
  void Fill(UsesNotice* m);
  void Fill(MintRequest* m);
  void Fill(MintResponse* m);
  void Fill(MergeRequest* m);
  void Fill(MergeResponse* m);
  void Fill(LargeAnswer* m);
  void Fill(CompareRequest* m);
  void Fill(ProgramRequest* m);
  void Fill(ProgramResponse* m);
  void Fill(BatchRequest* m);
  void Fill(BatchResponse* m);
  void Fill(MintsRequest* m);
  void Fill(MintsResponse* m);
  void Fill(ConfirmRequest* m);
  void Fill(ConfirmResponse* m);
  void Fill(WritesRequest* m);
  void Fill(VoteRequest* m);
  void Fill(VoteResponse* m);
  void Fill(HandedRound* m);
  void Fill(TransactionHead* head);
  void Fill(PrepareRequest* m);
  void Fill(PrepareResponse* m);
  void Fill(TransactionWord* m);
  void Fill(TransactionVerdict* m);
  void Fill(DutyNotice* m);
  void Fill(DutyHeard* m);
  void Fill(TicketWake* m);
  void Fill(TicketReturn* m);
  void Fill(PopsSettled* m);
  void Fill(SilenceRequest* m);
  void Fill(SilenceResponse* m);
  void Fill(ReachRequest* m);
  void Fill(ReachResponse* m);
  void Fill(InquiryRequest* m);
  void Fill(InquiryResponse* m);
  void Fill(TicketsRequest* m);
  void Fill(TicketsResponse* m);
  void Fill(ScriptsRequest* m);
  void Fill(ScriptsResponse* m);
  void Fill(LongTurnNotice* m);
  void Fill(LongTurnHeard* m);
  void Fill(FrameSegment* m);
  void Fill(SegmentHeard* m);
  void Fill(SyncRequest* m);
  void Fill(SyncResponse* m);
  void Fill(ScanRequest* m);
  void Fill(ScanResponse* m);
  void Fill(CountRequest* m);
  void Fill(CountResponse* m);
  void Fill(Ping* m);
  void Fill(Pong* m);
  void Fill(HoldsRequest* m);
  void Fill(HoldsResponse* m);
  void Fill(LeavesRequest* m);
  void Fill(LeavesResponse* m);
  void Fill(ReapRequest* m);
  void Fill(ReapResponse* m);
  void Fill(ReapCommit* m);
  void Fill(TreeRequest* m);
  void Fill(TreeResponse* m);
  void Fill(FetchRequest* m);
  void Fill(TransferRequest* m);
  void Fill(TransferResponse* m);
  void Fill(MotionReport* m);
  void Fill(Publish* m);
  void Fill(AudienceUpdate* m);
  void Fill(AudienceHeard* m);
  void Fill(RelayPublish* m);
  void Fill(RelaySettled* m);
  void Fill(RelayHeard* m);
  void Fill(DeliveryQuery* m);
  void Fill(DeliveryReport* m);
  void Fill(UsersPush* m);
  void Fill(UsersHeard* m);
  void Fill(StepRequest* m);
  void Fill(StepResponse* m);
  void Fill(BackupRequest* m);
  void Fill(BackupResponse* m);
  void Fill(ExpiredNotice* m);
  void Fill(PartsRequest* m);
  void Fill(PartsResponse* m);
  void Fill(FollowRequest* m);
  void Fill(ChangeReport* m);
  void Fill(MissesRequest* m);
  void Fill(MissesResponse* m);
  void Fill(SerialRequest* m);
  void Fill(SerialResponse* m);
  void Fill(FeedRequest* m);
  void Fill(FeedResponse* m);
  void Fill(CallsRequest* m);
  void Fill(CallsResponse* m);
  void Fill(PieceRequest* m);
  void Fill(PieceResponse* m);
  void Fill(SwitchRequest* m);
  void Fill(SwitchResponse* m);

  void Fill(SiteWrites* m);
  void Fill(SiteStored* m);
  void Fill(SiteQuestion* m);
  void Fill(SiteAnswer* m);
  void Fill(SiteMarks* m);
  void Fill(SitesRequest* m);
  void Fill(SitesResponse* m);
  void Fill(BirthRequest* m);
  void Fill(BirthResponse* m);
  void Fill(HomeCall* m);
  void Fill(HomeAnswer* m);
  void Fill(HomeRenewal* m);
  void Fill(DrainReport* m);
  void Fill(SiteFull* m);
  void Fill(StopNotice* m);
  void Fill(StopHeard* m);
  void Fill(SiteProgress* m);

  void Fill(Digest* m);
  void Fill(StatePush* m);
  void Fill(StateAsk* m);
  void Fill(Prepare* m);
  void Fill(Promise* m);
  void Fill(Accept* m);
  void Fill(Accepted* m);
  void Fill(SeedProbe* m);
  void Fill(SeedAnswer* m);
  void Fill(JoinRequest* m);
  void Fill(JoinAnswer* m);
  void Fill(HearAsk* m);
  void Fill(HearAnswer* m);
  void Fill(LevelAsk* m);
  void Fill(LevelAnswer* m);
  void Fill(Unsupported* m);

  bool Chance(uint64_t numerator, uint64_t denominator) {
    return random_.Chance(numerator, denominator);
  }
  bool Flag() { return Chance(1, 2); }
  template <typename T>
  T Small(T last) {
    return static_cast<T>(random_.Below(static_cast<uint64_t>(last) + 1));
  }
  // Any number, and often an unusual one.
  uint64_t Number();
  int64_t Signed() { return static_cast<int64_t>(Number()); }
  // Usually returns `right`.
  uint64_t Mostly(uint64_t right) { return Chance(15, 16) ? right : Number(); }
  uint64_t Request();
  uint64_t Epoch() { return Mostly(known_.state->epoch); }
  uint64_t Placement() { return Mostly(known_.placement); }
  Stamp SentNow() { return Chance(15, 16) ? known_.stamp : Stamp{Number(), Signed()}; }
  // A hybrid time, mostly of the last second.
  uint64_t RecentTime();
  NodeId Node();
  Actor AnyActor();
  Ballot AnyBallot() { return {Mostly(random_.Below(8)), Node()}; }
  uint32_t Db() { return Chance(15, 16) ? 0 : static_cast<uint32_t>(Number()); }
  std::string_view Key();
  Position Place();
  // Keeps the bytes alive until the frame is made.
  std::string_view Keep(std::string bytes);
  // Like Keep, but may damage a few of the bytes.
  std::string_view KeepEncoded(std::string bytes);
  std::string_view Bytes();
  // A message with a line of other bytes reaches no handler.
  std::string_view Line() { return Chance(3, 4) ? "line" : Bytes(); }
  Object AnyObject();
  void ChangeElements(Object* object);
  void ChangeSomeElements(Object* object, Events* events);
  std::string_view EncodedObject();
  std::string_view EncodedEdit(std::string_view key);
  std::string_view EncodedContext();
  ElementKind AnyKind();
  std::string_view NameOfElement(ElementKind kind);
  std::string_view ValueOfElement(ElementKind kind);
  std::string_view EncodedChanges();
  std::string_view AnyDump();
  std::vector<std::string_view> AnyCommand(std::string_view key);
  std::string_view EncodedCall(std::string_view key);
  // The number of a waiting client, as this member has heard it.
  uint64_t Ticket();
  std::string_view Tickets();
  std::string_view AskedKeys(bool has_sums);
  std::string_view Names();
  std::string_view Receipts();
  std::string_view Pops();
  std::string_view Holders();
  std::string_view EncodedState();
  uint64_t AnyBucket();
  std::string_view TreeEntries(TreeLevel level);
  std::string_view Objects();
  Member AnyMember();
  Release AnyRelease();
  uint64_t Near(uint64_t right) { return Mostly(Flag() ? right : right + random_.Below(4) - 1); }
  StrictName AnyStrictName();
  HomeBallot AnyHomeBallot();
  Serial AnySerial();
  std::string_view HeardBody(uint8_t type);
  std::string Damaged(std::string bytes);

  Random random_{0};
  Known known_;
  std::deque<std::string> kept_;
  std::deque<uint64_t> requests_;
  std::deque<uint64_t> operations_;
  std::deque<uint64_t> tickets_;
  std::deque<uint64_t> hashes_;
  std::deque<std::string> objects_;
  Stamp misses_asked_;        // of the last MissesRequest
  Stamp lease_asked_;         // of the last LeaseRequest
  std::string tree_entries_;  // of the last comparison
  // The latest of a strict database.
  HomeBallot home_ballot_;
  Serial serial_;
  LaneMarks marks_;
  SerialRequest serial_asked_;
  std::map<uint8_t, std::string> bodies_;  // by message type
};

}  // namespace cartwheel
