#include "cluster/shared/witness.h"

namespace cartwheel {
namespace {

absl::flat_hash_set<uint64_t> SetOfNames(std::string_view names) {
  absl::flat_hash_set<uint64_t> set;
  ForEachName(names, [&](uint64_t name) { set.insert(name); });
  return set;
}

}  // namespace

std::string Witness::Note(std::string_view names, int64_t now_us) {
  std::string refused;
  ForEachName(names, [&](uint64_t name) {
    std::string& noted = noted_.WithRoom((kMostNames - 1) * sizeof(name), now_us);
    PutFixed64(HasDenied(name) ? &refused : &noted, name);
  });
  return refused;
}

void Witness::Keep(std::string_view receipts, int64_t now_us) {
  if (receipts.size() > kMostReceiptBytes) return;
  if (!ForEachReceipt(receipts, [](uint64_t, std::string_view) {})) return;
  receipts_.WithRoom(kMostReceiptBytes - receipts.size(), now_us).append(receipts);
}

std::string Witness::DeniedOf(std::string_view names) const {
  std::string denied;
  if (denied_.newer.empty() && denied_.older.empty()) return denied;
  ForEachName(names, [&](uint64_t name) {
    if (HasDenied(name)) PutFixed64(&denied, name);
  });
  return denied;
}

void Witness::Keep(const Batch& batch, int64_t now_us) {
  Keep(batch.receipts, now_us);
  const size_t bytes = batch.receipts.size() + batch.writes.size();
  if (batch.receipts.empty() || bytes > kMostReceiptBytes / 2) return;
  Writer out(&batches_.WithRoom(kMostReceiptBytes - bytes, now_us));
  out.Fixed64(batch.home);
  out.Varint(batch.slot);
  out.Bytes(batch.receipts);
  out.Bytes(batch.writes);
}

std::vector<Witness::Batch> Witness::BatchesOf(std::string_view names) const {
  const auto wanted = SetOfNames(names);
  std::vector<Batch> found;
  for (const std::string* half : {&batches_.older, &batches_.newer}) {
    for (Reader in(*half); in.ok() && !in.done();) {
      const Batch batch{in.Fixed64(), static_cast<uint16_t>(in.Varint()), in.Bytes(), in.Bytes()};
      bool is_wanted = false;
      ForEachReceipt(batch.receipts, [&](uint64_t name, std::string_view) {
        is_wanted = is_wanted || wanted.contains(name);
      });
      if (is_wanted) found.push_back(batch);
    }
  }
  return found;
}

std::string Witness::Deny(std::string_view names, int64_t now_us) {
  auto unseen = SetOfNames(names);
  for (const std::string* half : {&noted_.older, &noted_.newer}) {
    ForEachName(*half, [&](uint64_t name) { unseen.erase(name); });
  }
  std::string denied;
  ForEachName(names, [&](uint64_t name) {
    if (!unseen.contains(name)) return;
    denied_.WithRoom(kMostNames - 1, now_us).insert(name);
    PutFixed64(&denied, name);
  });
  return denied;
}

std::string Witness::ReceiptsOf(std::string_view names) const {
  const auto wanted = SetOfNames(names);
  std::string found;
  for (const std::string* half : {&receipts_.older, &receipts_.newer}) {
    ForEachReceipt(*half, [&](uint64_t name, std::string_view outcome) {
      if (!wanted.contains(name)) return;
      PutFixed64(&found, name);
      PutAppended(&found, [&](std::string* out) { out->append(outcome); });
    });
  }
  return found;
}

}  // namespace cartwheel
