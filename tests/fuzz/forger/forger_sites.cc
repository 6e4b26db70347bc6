// The messages between sites that a Forger makes.

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/compression.h"
#include "cluster/sites/home/coding.h"
#include "cluster/sites/link/question.h"
#include "tests/fuzz/forger/forger.h"

namespace cartwheel {

void Forger::Fill(SiteWrites* m) {
  WritesRequest inner;
  Fill(&inner);
  *m = {Request(), Epoch(), SentNow(), Flag(), inner.writes};
  if (m->is_compressed) m->writes = KeepEncoded(std::string(Compressor().Compress(inner.writes)));
}

void Forger::Fill(SiteStored* m) { *m = {Request()}; }

void Forger::Fill(SiteQuestion* m) {
  *m = {Request(), Epoch(), Small(TreeLevel::kLeaf)};
  std::vector<TreeEntry> entries(random_.Below(6));
  for (TreeEntry& entry : entries) {
    entry = {m->level >= TreeLevel::kBucket ? AnyBucket() : Mostly(random_.Below(16)), Number()};
  }
  std::ranges::sort(entries, {}, &TreeEntry::index);
  Compressor compressor;
  m->entries = KeepEncoded(std::string(sites::EncodeQuestion(m->request, entries, &compressor)));
}

void Forger::Fill(SiteAnswer* m) { *m = {Request(), Bytes()}; }

void Forger::Fill(SiteMarks* m) {
  *m = {Epoch(), Small<uint8_t>(kMostSites), Mostly(static_cast<uint64_t>(known_.wall_ms)), Epoch(),
        Bytes()};
}

void Forger::Fill(SitesRequest* m) {
  *m = {Request(), Epoch(), SentNow(), Small<uint8_t>(kMostSites), Small<uint32_t>(2)};
  m->has_keys = Flag();
  if (!m->has_keys) return;
  std::string keys;
  PutVarint(&keys, Db());
  PutBytes(&keys, Key());
  m->is_unchanged = Flag();
  m->keys = KeepEncoded(std::move(keys));
}
void Forger::Fill(SitesResponse* m) { *m = {Request(), Small<uint8_t>(kMostSites)}; }
void Forger::Fill(BirthRequest* m) { *m = {Request(), Epoch()}; }
void Forger::Fill(BirthResponse* m) { *m = {Request(), Number()}; }

void Forger::Fill(HomeCall* m) {
  const std::string_view name = Key();
  const cartwheel::Key key{Db(), std::string(name)};
  ClientOp op{0, ProgramOperation{key, EncodedCall(name), Small<uint8_t>(4), Small<uint8_t>(4)}};
  if (Flag()) op.operation = PutOperation{key, AnyObject().context, Kind::kValue, Bytes()};
  if (Chance(1, 4)) op.operation = ReadOperation{key};
  sites::EncodedOperation encoded = sites::EncodeOperation(op, 0);
  *m = {Number(), Epoch(), SentNow(), KeepEncoded(std::move(encoded.operation)),
        Keep(std::string(encoded.bytes.view()))};
}

void Forger::Fill(HomeAnswer* m) {
  *m = {Request(), Small(HomeAnswer::Status::kUnknown), Epoch(), Bytes()};
}
void Forger::Fill(HomeRenewal* m) { *m = {Epoch(), Bytes()}; }
void Forger::Fill(DrainReport* m) { *m = {Epoch(), Small(DrainReport::Stage::kDrained)}; }

void Forger::Fill(SiteFull* m) { *m = {Request()}; }

void Forger::Fill(StopNotice* m) { *m = {Request(), Epoch()}; }
void Forger::Fill(StopHeard* m) { *m = {Request()}; }

void Forger::Fill(SiteProgress* m) {
  const auto ms = [this] {
    return static_cast<int64_t>(Mostly(static_cast<uint64_t>(known_.wall_ms)));
  };
  *m = {Epoch(),  SentNow(), Small<uint8_t>(kMostSites), Flag(), ms(), ms(), ms(),
        Number(), Bytes()};
}

}  // namespace cartwheel
