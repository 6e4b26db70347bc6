#include "cluster/node/replica_log.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>

namespace cartwheel {
namespace {

constexpr int64_t kManySiblingsPauseUs = 10'000'000;
constexpr size_t kKeyBytesInLog = 100;

}  // namespace

std::string ReplicaLog::KeyForLog(std::string_view whole) const {
  if (!names_keys_) return "(redacted)";
  std::string key(whole.substr(0, kKeyBytesInLog));
  std::replace_if(
      key.begin(), key.end(), [](char c) { return c < ' ' || c > '~'; }, '?');
  return key;
}

void ReplicaLog::LogSalvaged(const NodeStep& step) {
  for (const Replica::Salvaged& salvaged : replica_.TakeSalvaged()) {
    step.effects->log.push_back(
        {LogLevel::kWarning,
         fmt::format("key '{}' has a damaged page, and no other replica: {} of its {} elements are "
                     "lost with that page",
                     KeyForLog(salvaged.key), salvaged.lost, salvaged.before)});
  }
}

bool ReplicaLog::LogSetAside(const NodeStep& step) {
  bool lost = false;
  for (const Position& place : replica_.TakeSetAside()) {
    step.effects->log.push_back(
        {LogLevel::kWarning,
         IsHint(place)
             ? fmt::format("slot {}: the hint {:016x} for node {} is damaged and set aside",
                           place.slot - kSlotCount, place.low, FormatNodeId(place.high))
             : fmt::format("slot {}: the record {:016x}{:016x} is damaged and set aside; other "
                           "replicas repair it",
                           place.slot, place.high, place.low)});
    lost = lost || !IsHint(place);
  }
  return lost;
}

void ReplicaLog::LogManySiblings(const NodeStep& step, const SiblingWatch::Many& many) {
  if (step.now.mono_us < many_siblings_us_) return;
  many_siblings_us_ = step.now.mono_us + kManySiblingsPauseUs;
  step.effects->log.push_back(
      {LogLevel::kWarning,
       fmt::format("key '{}' has {} versions, past siblings-warn: its clients do not merge them",
                   KeyForLog(many.key), many.versions)});
}

}  // namespace cartwheel
