// Checker: the rules for the answers of programs (docs/guarantees.md, promise 7). A program uses
// one key, or the keys of a group.
#include <algorithm>
#include <ranges>
#include <utility>

#include "base/decimal.h"
#include "base/hash.h"
#include "storage/sibling_copy.h"
#include "tests/simulation/checks/checker.h"
#include "tests/simulation/programs.h"

namespace cartwheel::sim {
namespace {

// The hashes of the copies in the words of an |overwrite.
std::vector<uint64_t> HashesOfCopies(const std::vector<std::string>& words) {
  std::vector<uint64_t> hashes;
  const auto copies = DecodeCopies(words[2]);
  for (const SiblingCopy& copy : *copies) hashes.push_back(Hash64(copy.bytes));
  return hashes;
}

}  // namespace

void Checker::BeginProgram(Operation* op, const ProgramOperation& program) {
  KeyState& state = keys_[op->key];
  if (state.group) return BeginTogether(op, program);
  op->type = Type::kProgram;
  op->words = WordsOf(program);
  const std::string& name = op->words[0];
  if (name == "append") state.appended.insert(Hash64(op->words[2]));
  if (name == "set") state.values[Hash64(op->words[2])] = {};
  if (name == "|overwrite") {
    for (const uint64_t value : HashesOfCopies(op->words)) state.values[value] = {};
  }
  if (name == "incr") ++state.increments;
  if (name == "pexpireat") state.expiry_asked_us = op->began_us;
}

// The time of a PEXPIREAT may have passed when it runs.
bool Checker::IsBeingDeleted(size_t key) const {
  return std::ranges::any_of(std::views::values(pending_), [key](const Operation& op) {
    return op.key == key &&
           (op.type == Type::kDelete || (op.type == Type::kProgram && op.words[0] == "pexpireat"));
  });
}

// Programs that ran together leave one version of a key: the result of the last one.
void Checker::EndProgram(const Operation& op, const std::string& reply, int64_t now_us) {
  KeyState& state = keys_[op.key];
  const std::string& name = op.words[0];
  // A new expiry makes a new version of the same value. If that is lost, only the time is lost.
  if (name == "pexpireat" || name == "persist") return;
  const std::string text = TextOf(reply);
  if (reply.starts_with('-') || text == "(nil)") return;
  if (name == "|overwrite") return EndReplace(op, now_us);
  ++counts_.acknowledged_writes;
  const bool counts = name == "incr";
  const int64_t least = counts ? ParseInteger(text).value_or(INT64_MAX) : 0;
  const uint64_t hash = name == "set" ? Hash64(op.words[2]) : 0;
  size_t others = 0;
  const auto found = MintedSince(state, op.began_us, [&](const Version& version) {
    if (version.rewritten) return false;
    ++others;
    if (version.sibling.kind != Kind::kValue) return false;
    return (hash == 0 || version.bytes_hash == hash) && (!counts || version.number >= least);
  });
  const bool kept = !found.empty() && state.versions[found.back()].minted_us > lost_us_;
  if (counts && kept) state.counted.push_back({now_us, op.sloppy});
  // A round may delete an expired value. If the key held nothing before, that round leaves no
  // version.
  constexpr int64_t kLongestRoundUs = 5'000'000;
  const bool may_leave_none = state.expiry_asked_us + kLongestRoundUs > op.began_us;
  if (found.empty() && (state.exact || (others == 0 && !may_leave_none))) {
    Fail("a program was acknowledged without a version: key " + state.key.bytes);
  } else if (found.size() == 1) {
    const Version& written = state.versions[found.front()];
    // A DEL of its round may have replaced an APPEND. A shorter value is then of a later write.
    if (name == "append" && !written.dead && written.size < ParseInteger(text)) return;
    CheckProgram(state, op, written);
    Acknowledge(&state, found.front(), now_us, op.sloppy);
  }
}

// Usually all the program's versions are there. They cover the earlier versions, but not each
// other. If a program of the same round replaced them, none is there.
void Checker::EndReplace(const Operation& op, int64_t now_us) {
  ++counts_.acknowledged_writes;
  KeyState& state = keys_[op.key];
  const std::vector<uint64_t> hashes = HashesOfCopies(op.words);
  size_t others = 0;
  const auto found = MintedSince(state, op.began_us, [&](const Version& version) {
    if (version.rewritten) return false;
    ++others;
    return std::find(hashes.begin(), hashes.end(), version.bytes_hash) != hashes.end();
  });
  if (found.empty() && others > 0) return;
  if (found.size() != hashes.size()) {
    Fail("of " + std::to_string(hashes.size()) + " versions that were written together " +
         std::to_string(found.size()) + " are there: key " + state.key.bytes);
    return;
  }
  for (const size_t index : found) Acknowledge(&state, index, now_us, op.sloppy, false);
  if (state.versions[found.back()].minted_us <= lost_us_) return;
  Cover(&state, now_us, op.sloppy, [&](size_t other) {
    return std::find(found.begin(), found.end(), other) == found.end() &&
           state.versions[found.front()].cover.Contains(state.versions[other].sibling.dot);
  });
}

// The program's home asked R replicas after the program began. So the program has seen every
// earlier write that W replicas hold.
void Checker::CheckProgram(const KeyState& state, const Operation& op, const Version& written) {
  if (op.sloppy) return;
  for (const size_t index : state.unseen_acknowledged) {
    const Version& version = state.versions[index];
    if (version.acknowledged_us < op.began_us && !MayBeGone(state, version.sibling) &&
        !Knows(state, written.cover, version)) {
      Fail("a program missed an acknowledged write: " + Describe(state, version) + ", and wrote " +
           ToString(written.sibling.dot));
    }
  }
}

void Checker::AddGroup(size_t first, size_t count, size_t counter) {
  for (size_t key = first; key < first + count; ++key) keys_[key].group = groups_.size();
  groups_.push_back({first, count, counter, {}, 0});
}

void Checker::BeginTogether(Operation* op, const ProgramOperation& program) {
  const Group& group = groups_[*keys_[op->key].group];
  ProgramCall call;
  CHECK(DecodeCall(program.call, &call));
  op->type = Type::kTogether;
  op->must_see = group.latest;
  for (const ProgramCall::Command& command : call.commands) {
    const std::string_view name = command.row->name;
    op->reads = op->reads || name == "get" || name == "mget";
    op->counts = op->counts || name == "incr";
    op->bytes_matter = op->bytes_matter || name == "set" || name == "mset";
    if (name == "set" || name == "mset") op->bytes_hash = Hash64(command.words.back());
  }
  if (op->counts) ++keys_[group.counter].increments;
  for (size_t i = 0; op->bytes_matter && i < group.count; ++i) {
    keys_[group.first + i].values[op->bytes_hash] = {};
  }
}

void Checker::EndTogether(const Operation& op, const std::string& reply, int64_t now_us) {
  const Group& group = groups_[*keys_[op.key].group];
  const bool had_no_room = reply.starts_with("-MISCONF");  // a script, before its first write
  const bool watch_lost = reply.starts_with("*-1");        // a watched key had changed
  if (had_no_room || watch_lost) {
    counts_.watches_lost += watch_lost ? 1 : 0;
    if (op.counts) --keys_[group.counter].increments;
    return;
  }
  if (reply.starts_with('-')) return Fail("a program over several keys got " + TextOf(reply));
  const std::vector<std::string> texts = TextsOf(reply);
  if (op.reads) CheckTogether(op, texts);
  if (op.bytes_matter) EndWritten(op, now_us);
  if (!op.counts) return;
  KeyState& counter = keys_[group.counter];
  const int64_t least = ParseInteger(texts.back()).value_or(INT64_MAX);
  const auto found = MintedSince(
      counter, op.began_us, [least](const Version& version) { return version.number >= least; });
  if (found.empty()) {
    Fail("an INCR within an EXEC was acknowledged without a version: key " + counter.key.bytes);
  } else if (counter.versions[found.back()].minted_us > lost_us_) {
    counter.counted.push_back({now_us, op.sloppy});
  }
}

// A program sees each EXEC that was answered before it began, or a later one, in every key. It may
// see parts of other EXECs.
void Checker::CheckTogether(const Operation& op, const std::vector<std::string>& values) {
  const Group& group = groups_[*keys_[op.key].group];
  const KeyState& first = keys_[group.first];
  counts_.whole_reads += op.must_see > 0 && !op.sloppy ? 1 : 0;
  for (size_t i = 0; i < group.count; ++i) {
    const std::string& key = keys_[group.first + i].key.bytes;
    uint64_t time = 0;
    if (values[i] != "(nil)") {
      const auto written = first.values.find(Hash64(values[i]));
      if (written == first.values.end()) {
        return Fail("a program read what nobody wrote: key " + key + " \"" + values[i] + "\"");
      }
      time = written->second.time;
      // An earlier program of the same round wrote this value, and a later one replaced it.
      if (time == 0) {
        const bool whole =
            std::all_of(values.begin(), values.begin() + static_cast<ptrdiff_t>(group.count),
                        [&](const std::string& value) { return value == values[i]; });
        if (whole) return;
        return Fail("a program saw a part of another of its round: key " + key);
      }
    }
    if (op.sloppy || time >= op.must_see) continue;
    std::string all;
    for (size_t other = 0; other < group.count; ++other) all += " " + values[other];
    return Fail("a program saw a part of an acknowledged EXEC, or nothing: key " + key + " of" +
                all);
  }
}

// Usually all the program's versions are there. If a program of the same round replaced them, none
// is there.
void Checker::EndWritten(const Operation& op, int64_t now_us) {
  Group& group = groups_[*keys_[op.key].group];
  ++counts_.acknowledged_writes;
  ++counts_.transactions;
  counts_.watches_kept += op.watched.empty() ? 0 : 1;
  size_t there = 0;
  bool replaced = true;
  int64_t minted_us = 0;
  for (size_t key = group.first; key < group.first + group.count; ++key) {
    KeyState& state = keys_[key];
    const auto since = MintedSince(state, op.began_us, [](const Version&) { return true; });
    replaced = replaced && !since.empty();
    const auto own = std::find_if(since.begin(), since.end(), [&](size_t index) {
      return state.versions[index].bytes_hash == op.bytes_hash;
    });
    if (own == since.end()) continue;
    ++there;
    const Version& version = state.versions[*own];
    minted_us = version.minted_us;
    // The void of a later round writes the same bytes again. The EXEC's own version is the first.
    size_t first = *own;
    for (const size_t index : since) {
      if (state.versions[index].bytes_hash == op.bytes_hash) first = std::min(first, index);
    }
    CheckWatched(op, key, state.versions[first]);
    CheckProgram(state, op, version);
    Acknowledge(&state, *own, now_us, op.sloppy);
  }
  if (there != group.count && (there > 0 || !replaced)) {
    return Fail("of the " + std::to_string(group.count) + " writes of an EXEC " +
                std::to_string(there) + " are there: key " + keys_[group.first].key.bytes);
  }
  if (there == 0 || op.sloppy || minted_us <= lost_us_) return;
  const uint64_t time = keys_[group.first].values.at(op.bytes_hash).time;
  group.settled.push_back({time, now_us});
  group.latest = std::max(group.latest, time);
}

// An EXEC replaces only versions that its client saw when it watched the key. So it loses no update
// that the home knew.
void Checker::CheckWatched(const Operation& op, size_t key, const Version& written) {
  for (const Watched& watched : op.watched) {
    if (watched.key != key) continue;
    for (const Version& other : keys_[key].versions) {
      const Dot& dot = other.sibling.dot;
      if (&other == &written || !written.cover.Contains(dot) || watched.read.Contains(dot))
        continue;
      Fail("an EXEC replaced what its client had not seen: " + Describe(keys_[key], other));
    }
  }
}

void Checker::ForgetSettled(int64_t since_us) {
  for (Group& group : groups_) {
    std::erase_if(group.settled, [since_us](const Group::Settled& settled) {
      return settled.acknowledged_us >= since_us;
    });
    group.latest = 0;
    for (const Group::Settled& settled : group.settled) {
      group.latest = std::max(group.latest, settled.time);
    }
  }
  for (auto& [id, op] : pending_) {
    if (op.type != Type::kTogether) continue;
    op.must_see = std::min(op.must_see, groups_[*keys_[op.key].group].latest);
  }
}

// All writes of an EXEC have one time. So the same EXEC wins in every key when two sides meet.
void Checker::FinalGroups() {
  for (const Group& group : groups_) {
    const KeyState& first = keys_[group.first];
    for (size_t key = group.first; key < group.first + group.count; ++key) {
      const uint64_t hash = keys_[key].last_hash;
      const auto written = first.values.find(hash);
      const uint64_t time = written == first.values.end() ? 0 : written->second.time;
      if (hash != first.last_hash) {
        Fail("at the end two keys show different EXECs: " + first.key.bytes + " and " +
             keys_[key].key.bytes);
      } else if (time < group.latest) {
        Fail("at the end an EXEC is shown that is older than an acknowledged one: " +
             first.key.bytes);
      }
    }
  }
}

}  // namespace cartwheel::sim
