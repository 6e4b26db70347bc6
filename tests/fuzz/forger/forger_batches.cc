// The batches and the edits that a Forger makes.
#include <algorithm>

#include "base/coding.h"
#include "cluster/messages/far_key.h"
#include "cluster/quorum/writes/batched_put.h"
#include "storage/collection/collection.h"
#include "storage/collection/edit.h"
#include "storage/record.h"
#include "tests/fuzz/forger/forger.h"

namespace cartwheel {

// Only commands whose keys have the same nodes stay a batch, so most of them name one key.
void Forger::Fill(BatchRequest* m) {
  const std::string_view key = Key();
  const uint64_t count = Chance(1, 256) ? BatchRequest::kMostCommands + 1 : random_.Below(8);
  std::string commands;
  for (uint64_t i = 0; i < count; ++i) {
    const std::vector<std::string_view> words = AnyCommand(Chance(7, 8) ? key : Key());
    commands.push_back(static_cast<char>(Chance(63, 64) ? Small(1) : 2));
    PutVarint(&commands, Chance(3, 4) ? 0 : Db());
    PutVarint(&commands, Chance(63, 64) ? words.size() : Number());
    for (const std::string_view word : words) PutBytes(&commands, word);
  }
  *m = {Request(),
        Epoch(),
        Small<uint8_t>(8),
        Small<uint8_t>(8),
        SentNow(),
        Placement(),
        KeepEncoded(std::move(commands))};
}

void Forger::Fill(BatchResponse* m) {
  std::string replies;
  for (int left = Small(4); left > 0; --left) {
    PutVarint(&replies, Mostly(random_.Below(3)));
    replies += {Small<char>(2), Small<char>(2), Small<char>(2)};
    PutBytes(&replies, Bytes());
  }
  *m = {Request(), Flag(), KeepEncoded(std::move(replies))};
}

void Forger::Fill(MintsRequest* m) {
  const bool deletes = Chance(1, 4);
  std::string puts;
  for (uint64_t left = Chance(1, 256) ? MintsRequest::kMostPuts + 1 : random_.Below(6); left > 0;
       --left) {
    BatchedPut{Db(), Chance(1, 4) ? Signed() : 0, Key(), deletes ? EncodedObject() : Bytes()}
        .AppendTo(&puts);
  }
  *m = {Mostly(Request() % MintsRequest::kLastRequest + 1),
        Epoch(),
        Flag(),
        Flag() ? 500'000 : Signed(),
        SentNow(),
        KeepEncoded(std::move(puts)),
        Flag(),
        deletes};
}

// A head is an object without the last bytes of its value.
void Forger::Fill(MintsResponse* m) {
  std::string heads;
  for (int left = Flag() ? 1 : Small(4); left > 0; --left) {
    const std::string_view object = Chance(1, 4) ? std::string_view() : EncodedObject();
    PutBytes(&heads, object.substr(0, object.size() - std::min(object.size(), Small<size_t>(8))));
  }
  *m = {Request(), Placement(), KeepEncoded(std::move(heads)), Flag(), Holders()};
}

void Forger::Fill(ValuesRequest* m) {
  std::string keys;
  Writer out(&keys);
  const uint64_t count = Chance(1, 256) ? ValuesRequest::kMostKeys + 1 : random_.Below(6);
  for (uint64_t i = 0; i < count; ++i) FarKey{Mostly(i), Db(), Key(), Flag()}.Write(&out);
  out.Flush();
  *m = {Request(), Epoch(), KeepEncoded(std::move(keys))};
}

void Forger::Fill(ValuesResponse* m) {
  std::string versions;
  Writer out(&versions);
  for (uint64_t i = 0, count = random_.Below(4); i < count; ++i)
    FarVersion{Mostly(i), Flag() ? std::string_view() : EncodedObject(), Number()}.Write(&out);
  out.Flush();
  *m = {Request(), Placement(), KeepEncoded(std::move(versions))};
}

// Its parent is no record, or an object that the member has heard. So some receivers have it.
std::string_view Forger::EncodedEdit(std::string_view key) {
  const Position place = PositionOf(0, key, known_.state->settings.keys);
  Object object;
  if (Flag() && !objects_.empty() && !DecodeObject(objects_.front(), &object)) object = Object();
  const uint64_t before = object.context.empty() ? 0 : VersionHash(place, object);
  const Actor actor = AnyActor();
  const Dot first{actor, object.context.HighestCounter(actor) + 1};
  Journal journal;
  journal.Reset(false, true);
  if (first.counter > UINT32_MAX || !journal.Begin(object, first)) return EncodedObject();
  Events events{.next = first,
                .time = std::min(std::max(object.LatestTime() + 1, RecentTime()), kLatestTime),
                .operation = Number(),
                .journal = &journal};
  ChangeSomeElements(&object, &events);
  if (events.empty() || !events.Journals()) return EncodedObject();
  const DotRun dots{actor, first.counter, Mostly(events.next.counter - 1)};
  std::string bytes;
  Edit::Encode({Mostly(before), Mostly(VersionHash(place, object)), Mostly(events.time), dots},
               journal, &bytes);
  return KeepEncoded(std::move(bytes));
}

}  // namespace cartwheel
