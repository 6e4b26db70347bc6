#include "tests/fuzz/forger/forger.h"

#include <algorithm>
#include <type_traits>
#include <utility>

#include "base/check.h"
#include "base/coding.h"
#include "base/decimal.h"
#include "cluster/api/hybrid_clock.h"
#include "protocol/reply_writer.h"
#include "storage/collection/collection.h"

namespace cartwheel {
namespace {

std::vector<std::string_view> FieldsOf(std::string_view frame) {
  std::vector<std::string_view> fields;
  const auto number = [&frame] {  // of "*3\r\n" or "$5\r\n"
    const size_t end = frame.find('\r');
    const auto value = ParseUnsigned(frame.substr(1, end - 1));
    CHECK(value.has_value());
    frame.remove_prefix(end + 2);
    return static_cast<size_t>(*value);
  };
  fields.resize(number());
  for (std::string_view& field : fields) {
    const size_t length = number();
    field = frame.substr(0, length);
    frame.remove_prefix(length + 2);
  }
  return fields;
}

template <typename T>
void Note(T heard, size_t most, std::deque<T>* known) {
  known->push_back(std::move(heard));
  if (known->size() > most) known->pop_front();
}

template <typename... Messages>
uint8_t TypeAt(const std::variant<Messages...>*, size_t number) {
  constexpr uint8_t kTypes[] = {Messages::kType...};
  return kTypes[number];
}

}  // namespace

uint8_t Forger::TypeOf(size_t number) {
  if (number < kDataTypes) return TypeAt(static_cast<const DataMessage*>(nullptr), number);
  return TypeAt(static_cast<const ControlMessage*>(nullptr), number - kDataTypes);
}

uint8_t Forger::DecodedType(std::string_view frame) {
  const std::vector<std::string_view> fields = FieldsOf(frame);
  const uint8_t type = FrameType(fields);
  const bool decoded = IsControlType(type)
                           ? DecodeControl(fields).has_value()
                           : DecodeData(fields, [](const auto&) {}) == Decoding::kDone;
  return decoded ? type : 0;
}

void Forger::Hear(std::string_view frame, bool is_own) {
  const std::vector<std::string_view> fields = FieldsOf(frame);
  DecodeData(fields, [=, this](const auto& message) {
    using Message = std::decay_t<decltype(message)>;
    if (is_own && !requires { message.name.life; }) return;
    if constexpr (requires { message.request; }) Note(message.request, kMostHeard, &requests_);
    if constexpr (requires { uint64_t{message.operation}; })
      Note(message.operation, kMostHeard, &operations_);
    if constexpr (std::is_same_v<Message, ProgramRequest>) {
      Note(message.name, kMostHeard, &requests_);
      if (message.ticket.number != 0) Note(message.ticket.number, kMostHeard, &tickets_);
    }
    // The second command of a batch has the next id.
    if constexpr (std::is_same_v<Message, BatchRequest>)
      Note(message.request + 1, kMostHeard, &requests_);
    if constexpr (requires { message.have; }) Note(message.have, kMostHeard, &hashes_);
    if constexpr (requires { message.object; }) {
      if (!message.object.empty()) Note(std::string(message.object), kMostHeard, &objects_);
    }
    if constexpr (std::is_same_v<Message, MissesRequest>) misses_asked_ = message.stamp;
    if constexpr (std::is_same_v<Message, LeaseRequest>) lease_asked_ = message.stamp;
    if constexpr (std::is_same_v<Message, TreeRequest>) tree_entries_ = message.entries;
    if constexpr (std::is_same_v<Message, SerialRequest>) serial_asked_ = message;
    if constexpr (std::is_same_v<Message, CallsRequest>) marks_ = message.marks;
    if constexpr (std::is_same_v<Message, FeedResponse>) {
      home_ballot_ = message.promise;
      serial_ = message.received;
    }
    if constexpr (requires(Message copy) {
                    copy.name.life;
                    copy.body();
                  }) {
      if (Message copy = message; !copy.body().empty()) bodies_[Message::kType] = copy.body();
    }
  });
}

std::string Forger::Make(size_t number, const Known& known, uint64_t seed) {
  random_ = Random(seed);
  known_ = known;
  kept_.clear();
  if (number < kDataTypes) return MakeOneOf(static_cast<const DataMessage*>(nullptr), number);
  return MakeOneOf(static_cast<const ControlMessage*>(nullptr), number - kDataTypes);
}

template <typename... Messages>
std::string Forger::MakeOneOf(const std::variant<Messages...>*, size_t which) {
  std::string frame;
  size_t index = 0;
  (void)((index++ == which && (frame = FrameOf<Messages>(), true)) || ...);
  return frame;
}

template <typename Message>
std::string Forger::FrameOf() {
  Message message;
  Fill(&message);
  std::string frame;
  if constexpr (IsControlType(Message::kType)) {
    frame = EncodeControl(message);
  } else {
    Encode(message, &frame);
  }
  return frame;
}

std::string Forger::Change(std::string_view frame, uint64_t seed) {
  random_ = Random(seed);
  std::vector<std::string_view> fields = FieldsOf(frame);
  std::string changed;
  if (fields.size() > 1 && Flag()) {
    std::string_view& field = fields[1 + random_.Below(fields.size() - 1)];
    changed = Damaged(std::string(field));
    field = changed;
  } else {
    // One of the numbers behind the type.
    Reader in(fields[0]);
    changed.push_back(static_cast<char>(in.Byte()));
    std::vector<uint64_t> numbers;
    while (in.ok() && !in.done()) numbers.push_back(in.Varint());
    if (!numbers.empty()) numbers[random_.Below(numbers.size())] = Number();
    for (const uint64_t number : numbers) PutVarint(&changed, number);
    fields[0] = changed;
  }
  std::string out;
  WriteCommand(fields, &out);
  return out;
}

std::string Forger::Damaged(std::string bytes) {
  for (uint64_t changes = 1 + random_.Below(3); changes > 0; --changes) {
    const size_t at = random_.Below(bytes.size() + 1);
    switch (random_.Below(4)) {
      case 0: bytes.resize(at); break;
      case 1: bytes.insert(at, 1, static_cast<char>(random_.Next())); break;
      default:
        if (at < bytes.size()) bytes[at] = static_cast<char>(random_.Next());
    }
  }
  return bytes;
}

uint64_t Forger::Number() {
  const uint64_t power = uint64_t{1} << random_.Below(64);
  switch (random_.Below(8)) {
    case 0: return 0;
    case 1: return 1;
    case 2: return UINT64_MAX;
    case 3: return power - 1;
    case 4: return power;
    case 5: return random_.Next();
    default: return random_.Below(300);
  }
}

uint64_t Forger::Request() {
  if (requests_.empty() || Chance(1, 8)) return Number();
  // Sometimes guesses the id of an operation's next step, which the victim has not sent yet.
  const uint64_t ahead = Chance(1, 8) ? uint64_t{1} << 24 : 0;
  return requests_[random_.Below(requests_.size())] + ahead;
}

uint64_t Forger::RecentTime() {
  return Mostly(HybridClock::FromWall(known_.wall_ms - Small(1000)));
}

NodeId Forger::Node() {
  const auto& members = known_.state->members;
  return Mostly(members[random_.Below(members.size())].id);
}

// Mostly one of a few: each new actor makes all later frames of its key cost more.
Actor Forger::AnyActor() {
  if (Chance(1, 16)) return {Node(), Number()};
  const auto& members = known_.state->members;
  return {members[random_.Below(members.size())].id, 1};
}

std::string_view Forger::Keep(std::string bytes) { return kept_.emplace_back(std::move(bytes)); }

std::string_view Forger::KeepEncoded(std::string bytes) {
  return Keep(Chance(1, 16) ? Damaged(std::move(bytes)) : std::move(bytes));
}

std::string_view Forger::Bytes() {
  if (Chance(1, 4)) return Keep(std::to_string(Signed()));
  std::string bytes(random_.Below(40), '\0');
  for (char& byte : bytes) byte = static_cast<char>(random_.Next());
  return Keep(std::move(bytes));
}

std::string_view Forger::Key() {
  if (Chance(1, 16)) return Bytes();
  return Keep("k" + std::to_string(random_.Below(8)));
}

Position Forger::Place() {
  if (Chance(1, 16)) return {static_cast<uint16_t>(random_.Below(kSlotCount)), Number(), Number()};
  return PositionOf(0, Key(), known_.state->settings.keys);
}

// Returns a peer's object with unseen dots added to its context, or a made-up object.
Object Forger::AnyObject() {
  Object object;
  if (!objects_.empty() && Chance(7, 8)) {
    if (!DecodeObject(objects_[random_.Below(objects_.size())], &object)) object = Object();
  }
  for (uint64_t changes = random_.Below(4); changes > 0; --changes) {
    const auto& entries = object.context.vector();
    Dot dot{AnyActor(), 1 + random_.Below(3)};
    if (!entries.empty() && Chance(3, 4)) {
      const auto& entry = entries[random_.Below(entries.size())];
      dot = {entry.actor, entry.counter + 1 + random_.Below(3)};
      if (Chance(1, 16)) dot = {{entry.actor.node, entry.actor.birth + random_.Below(9)}, 1};
    }
    // No node decodes the greatest counters. The forger's own sums must not overflow with them.
    if (Chance(1, 8)) dot.counter = std::clamp<uint64_t>(Number(), 1, UINT64_MAX - 16);
    if (Flag()) {
      object.context.Add(dot);
      continue;
    }
    if (object.context.Contains(dot)) continue;
    Sibling sibling{.dot = dot, .time = Number(), .operation = Number(), .bytes = ""};
    if (!operations_.empty() && Flag()) {
      sibling.operation = operations_[random_.Below(operations_.size())];
    }
    sibling.expires_at_ms = Chance(1, 4) ? Signed() : 0;
    sibling.kind = Small(Kind::kTombstone);
    sibling.attempt = Small<uint8_t>(2);
    sibling.bytes = Bytes();
    if (Chance(1, 4)) sibling.replaces.push_back({sibling.operation + 1, 1});
    if (Chance(1, 4)) {
      sibling.bytes = FormatAmount(AmountOf(Signed()));
      sibling.counter = Counter{.base = random_.Below(3)};
      sibling.counter->Add(dot, AmountOf(Signed()));
    }
    PutInto(&object, Flag() ? object.context : CausalContext(), std::move(sibling));
  }
  if (Chance(1, 4)) ChangeElements(&object);
  return object;
}

// Changes elements as a program would. Starts from any object that a node would accept.
void Forger::ChangeElements(Object* object) {
  std::string bytes;
  EncodeObject(*object, &bytes);
  if (!DecodeObject(bytes)) return;
  Events events{.next = {AnyActor(), 1 + random_.Below(3)},
                .time = std::min(object->LatestTime() + random_.Below(3), kLatestTime),
                .operation = Number()};
  ChangeSomeElements(object, &events);
  if (Flag()) *object = std::move(events.delta);
}

void Forger::ChangeSomeElements(Object* object, Events* events) {
  const ElementKind kind = AnyKind();
  Collection elements(kind, {}, object, events);
  for (uint64_t changes = random_.Below(4); changes > 0; --changes) {
    const std::string_view name = NameOfElement(kind);
    if (!IsNameOf(kind, name)) continue;
    if (Chance(1, 4)) {
      elements.Remove(name);
    } else {
      elements.Put(name, ValueOfElement(kind));
    }
  }
  if (Chance(1, 8)) elements.SetExpiry(Signed());
}

std::string_view Forger::EncodedObject() {
  std::string bytes;
  EncodeObject(AnyObject(), &bytes);
  return KeepEncoded(std::move(bytes));
}

std::string_view Forger::EncodedContext() {
  std::string bytes;
  EncodeContext(AnyObject().context, &bytes);
  return KeepEncoded(std::move(bytes));
}

}  // namespace cartwheel
