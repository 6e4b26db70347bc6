// The messages of strict databases that a Forger makes. A node refuses most ballots and serials at
// once, so these stay close to the ones that the member has heard.

#include "tests/fuzz/forger/forger.h"

namespace cartwheel {

StrictName Forger::AnyStrictName() {
  if (known_.state->strict.empty()) return {Db(), Number()};
  const auto& [db, entry] = *known_.state->strict.begin();
  return {db, Mostly(entry.life)};
}

HomeBallot Forger::AnyHomeBallot() {
  if (Chance(7, 8)) return home_ballot_;
  return {Placement(), Near(home_ballot_.counter), Node()};
}

Serial Forger::AnySerial() {
  return Chance(3, 4) ? serial_ : Serial{AnyHomeBallot(), Near(serial_.number)};
}

std::string_view Forger::HeardBody(uint8_t type) {
  return Chance(7, 8) ? KeepEncoded(bodies_[type]) : Bytes();
}

void Forger::Fill(SerialRequest* m) {
  *m = {AnyStrictName(), Epoch(), Number(), Signed(), AnyHomeBallot(), Flag()};
  if (Flag()) m->succession = {AnyHomeBallot(), AnyHomeBallot().node};
}

void Forger::Fill(SerialResponse* m) {
  *m = {AnyStrictName(),
        Placement(),
        Mostly(serial_asked_.run),
        serial_asked_.asked_us,
        Flag() ? serial_asked_.promise : AnyHomeBallot(),
        AnySerial(),
        Placement(),
        Small(Recovery::kAsks),
        Small<uint8_t>(255),
        Flag(),
        Flag(),
        Flag(),
        Small(Remains::kNothing),
        Flag(),
        Flag()};
}

void Forger::Fill(FeedRequest* m) {
  const HomeBallot ballot = AnyHomeBallot();
  const Serial previous = AnySerial();
  *m = {AnyStrictName(),
        Epoch(),
        ballot,
        Number(),
        Chance(1, 16) ? Signed() : 0,
        AnySerial(),
        Near(serial_.number),
        Small<uint8_t>(255),
        Small(FeedRequest::Kind::kBundle),
        previous,
        {ballot, Mostly(previous.number + 1)},
        HeardBody(FeedRequest::kType)};
}

void Forger::Fill(FeedResponse* m) {
  *m = {AnyStrictName(), Placement(),          AnyHomeBallot(), Number(),
        AnySerial(),     Near(serial_.number), Flag()};
}

void Forger::Fill(CallsRequest* m) {
  const LaneMarks marks{Near(marks_.run), Near(marks_.call), Near(marks_.receipt),
                        Near(marks_.settled)};
  *m = {AnyStrictName(),
        Epoch(),
        Node(),
        AnyHomeBallot(),
        marks,
        Near(marks.call),
        Small<uint32_t>(2),
        HeardBody(CallsRequest::kType)};
}

void Forger::Fill(CallsResponse* m) {
  *m = {AnyStrictName(),
        Node(),
        AnySerial(),
        Near(marks_.run),
        Flag() ? 0 : Near(marks_.receipt),
        Flag(),
        Near(marks_.call),
        Flag(),
        Small(ScriptKind::kFunction),
        HeardBody(CallsResponse::kType)};
}

void Forger::Fill(PieceRequest* m) {
  *m = {AnyStrictName(),
        Epoch(),
        Flag() ? 0 : Request(),
        Place(),
        Small<uint8_t>(Flag() ? 4 : 70),
        Number(),
        Keep(std::string(8 * Small<size_t>(20), 's'))};
  if (Chance(7, 8)) m->from.slot = known_.state->settings.keys.SlotOf(m->name.db, {});
}

void Forger::Fill(PieceResponse* m) {
  *m = {AnyStrictName(), Flag() ? 0 : Request(),         AnySerial(), Place(),
        Flag(),          HeardBody(PieceResponse::kType)};
  if (Chance(7, 8)) m->next.slot = known_.state->settings.keys.SlotOf(m->name.db, {});
}

void Forger::Fill(SwitchRequest* m) {
  *m = {AnyStrictName().db, Epoch(), Request(), Small(SwitchStep::kSeal)};
}

void Forger::Fill(SwitchResponse* m) {
  *m = {AnyStrictName().db, Request(), Number(), Flag(), Flag()};
}

}  // namespace cartwheel
