#include "cluster/replica/unreplaced.h"

#include <algorithm>
#include <utility>

#include "base/coding.h"
#include "cluster/api/hybrid_clock.h"
#include "cluster/replica/merged_sets.h"
#include "storage/collection/roots.h"

namespace cartwheel {
namespace {

void JoinRetriesAndCuts(const Unreplaced& from, std::vector<Replaced>* replaces,
                        Boxed<Counter>* cuts) {
  for (const Replaced& replaced : from.replaces) NoteReplaced(replaced, replaces);
  if (!from.cuts) return;
  if (*cuts) {
    (*cuts)->Join(from.cuts->parts);
  } else {
    *cuts = from.cuts;
  }
}

}  // namespace

Unreplaced Unreplaced::AllOf(const Object& object, Boxed<Counter> cuts) {
  Unreplaced all{object.context, ReplacedWith(object), std::move(cuts)};
  AddMissingCauses(object, &all.context);
  return all;
}

void Unreplaced::Join(const Unreplaced& other) {
  context.Join(other.context);
  JoinRetriesAndCuts(other, &replaces, &cuts);
}

void Unreplaced::AddTo(NewVersion* version) const {
  version->context.Join(context);
  JoinRetriesAndCuts(*this, &version->replaces, &version->cuts);
}

bool HasUnseenWrite(const Object& copy, const Object& delta) {
  if (delta.context.Covers(copy.context)) return false;
  if (delta.siblings.size() != 1) return true;
  const Sibling& put = delta.siblings.front();
  if (MintedSet{put.operation, put.dot, put.time}.IsReplacedIn(copy)) return false;
  const Actor& minter = put.dot.actor;
  CausalContext seen = delta.context;
  seen.AddRun({minter, 1, std::max<uint64_t>(1, copy.context.HighestCounter(minter))});
  return !seen.Covers(copy.context);
}

bool AwaitsSecondVersion(const Object& object, int64_t since_ms) {
  if (object.siblings.size() + (HasCollection(object) ? 1 : 0) < 2) return false;
  return std::ranges::any_of(object.siblings, [&](const Sibling& put) {
    const bool is_plain = put.kind == Kind::kValue && !put.stands_apart && !put.origin;
    if (!is_plain || HybridClock::ToWall(put.time) < since_ms) return false;
    // Twins are one write, and so are the versions of one program.
    const auto is_rival = [&put](const Sibling& other) {
      return !other.stands_apart && other.operation != put.operation && other.time != put.time;
    };
    return std::ranges::any_of(object.siblings, is_rival) ||
           (HasCollection(object) && object.elements->HasValue());
  });
}

std::vector<Replaced> UnnamedRetries(const Object& copy, const Object& delta) {
  std::vector<Replaced> retries;
  for (const Sibling& old : copy.siblings) {
    if (delta.context.Contains(old.dot) && delta.Find(old.operation) == nullptr)
      NoteReplacing(old, &retries);
  }
  const auto is_named = [&delta](const Replaced& retry) {
    return std::ranges::any_of(delta.siblings, [&retry](const Sibling& sibling) {
      const Replaced* const named = sibling.FindReplaced(retry.operation);
      // A full list forgets its oldest entries.
      if (named == nullptr) return sibling.replaces.size() == kMostReplaced;
      return named->attempt >= retry.attempt;
    });
  };
  std::erase_if(retries, is_named);
  return retries;
}

void PutFindings::Report(const KeyRef& key, const Unreplaced& unreplaced) {
  std::string context;
  EncodeContext(unreplaced.context, &context);
  std::string replaced;
  EncodeReplaces(unreplaced.replaces, unreplaced.cuts, &replaced);
  PutVarint(&report, key.db);
  PutBytes(&report, key.bytes);
  PutBytes(&report, context);
  PutBytes(&report, replaced);
}

bool ReadReport(std::string_view report, const KeyRef& key, Unreplaced* unreplaced) {
  for (Reader in(report); !in.done();) {
    const uint64_t db = in.Varint();
    const std::string_view bytes = in.Bytes();
    const std::string_view encoded_context = in.Bytes();
    const std::string_view replaced = in.Bytes();
    if (!in.ok()) return false;
    if (db != key.db || bytes != key.bytes) continue;
    auto context = DecodeContext(encoded_context);
    Unreplaced entry;
    if (!context || !DecodeReplaces(replaced, &entry.replaces, &entry.cuts)) return false;
    entry.context = *std::move(context);
    unreplaced->Join(entry);
  }
  return true;
}

}  // namespace cartwheel
