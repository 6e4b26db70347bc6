#include "commands/call_parts.h"

#include <absl/container/flat_hash_map.h>

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

#include "commands/node_programs.h"

namespace cartwheel {
namespace {

// The calls of the slots, in the order in which the transaction first names those.
class SlotCalls {
 public:
  SlotCalls(const ProgramCall& whole, const KeyPlacement& placement)
      : whole_(whole), placement_(placement) {}

  uint32_t IndexOf(const KeyName& key) {
    const uint16_t slot = placement_.SlotOf(key.db, key.bytes);
    const auto [at, is_new] = indexes_.try_emplace(slot, static_cast<uint32_t>(calls.size()));
    if (is_new) calls.emplace_back(slot, EmptyCall());
    return at->second;
  }
  // Nothing if its keys lie in several slots.
  std::optional<uint32_t> IndexOf(const ProgramCall::Command& command, const KeyName& first_key) {
    std::optional<uint32_t> index;
    bool is_shared = true;
    ForEachKey(*command.row, command.words, [&](size_t word) {
      const uint32_t other = IndexOf({command.db, command.words[word]});
      is_shared = is_shared && index.value_or(other) == other;
      index = other;
    });
    if (!is_shared) return std::nullopt;
    return index ? index : IndexOf(first_key);
  }

  std::vector<std::pair<uint16_t, ProgramCall>> calls;

 private:
  ProgramCall EmptyCall() const {
    ProgramCall call;
    call.resp = whole_.resp;
    call.wants_events = whole_.wants_events;
    call.transaction = true;
    call.imports = whole_.imports;
    call.reports_reads = whole_.reports_reads;
    call.rights = whole_.rights;
    return call;
  }

  const ProgramCall& whole_;
  const KeyPlacement& placement_;
  absl::flat_hash_map<uint16_t, uint32_t> indexes_;
};

}  // namespace

bool GoesKeyByKey(const ProgramCall::Command& command) {
  constexpr std::string_view kOfKeys[] = {"mget", "del", "unlink", "exists", "touch"};
  if (command.row->name == "mset") return command.words.size() % 2 != 0;
  return std::ranges::contains(kOfKeys, command.row->name);
}

bool CallParts::Part::HasAllReplies() const {
  const auto& ends = outcome.ends;
  return ends.size() == commands && std::ranges::is_sorted(ends) &&
         (ends.empty() || ends.back() <= outcome.reply.size());
}

CallParts::Joint CallParts::JointOf(const ProgramCall::Command& command) {
  if (command.row->name == "mset") return Joint::kOk;
  return command.row->name == "mget" ? Joint::kArray : Joint::kSum;
}

std::optional<CallParts> CallParts::Split(const ProgramCall& call, const KeyPlacement& placement) {
  std::optional<KeyName> first_key;
  call.ForEachKey([&](const KeyName& key) { first_key = first_key.value_or(key); });
  if (!first_key && !call.commands.empty()) first_key = {call.commands[0].db, {}};
  SlotCalls slots(call, placement);
  CallParts split;
  const auto add = [&](uint32_t index, ProgramCall::Command piece) {
    slots.calls[index].second.commands.push_back(std::move(piece));
    split.pieces_.push_back(index);
  };
  for (const ProgramCall::Watched& watched : call.watched) {
    const uint32_t index = slots.IndexOf(watched.key);
    slots.calls[index].second.watched.push_back(watched);
  }
  for (const ProgramCall::Command& command : call.commands) {
    if (command.row->action.program == PublishAtHome) {
      split.messages_.push_back(MessageOf(*command.row, command.words));
      split.commands_.push_back({Joint::kSum, 0});
      continue;
    }
    if (const auto index = slots.IndexOf(command, *first_key)) {
      add(*index, command);
      split.commands_.push_back({Joint::kWhole, 1});
      continue;
    }
    if (!GoesKeyByKey(command)) return std::nullopt;
    const size_t step = command.row->name == "mset" ? 2 : 1;
    for (size_t word = 1; word < command.words.size(); word += step) {
      ProgramCall::Command piece{command.db, command.row, {command.words[0]}};
      for (size_t i = word; i < word + step; ++i) piece.words.push_back(command.words[i]);
      add(slots.IndexOf({command.db, command.words[word]}), std::move(piece));
    }
    split.commands_.push_back({JointOf(command), (command.words.size() - 1) / step});
  }
  split.parts_.reserve(slots.calls.size());
  for (auto& [slot, own] : slots.calls) {
    own.needs_room = call.needs_room;
    std::string bytes;
    EncodeCall(own, &bytes);
    if (call.no_touch) bytes = WithNoTouch(bytes);
    split.parts_.push_back({slot, std::move(bytes), own.commands.size()});
  }
  return split;
}

void CallParts::JoinReplies(Joint joint, std::span<const std::string_view> replies,
                            std::string* out) {
  const auto error = std::ranges::find_if(replies, [](auto one) { return one.starts_with('-'); });
  if (error != replies.end() || joint == Joint::kWhole || joint == Joint::kOk) {
    out->append(error != replies.end() ? *error : replies.front());
    return;
  }
  ReplyWriter writer(out, Resp::k2);
  int64_t sum = 0;
  if (joint == Joint::kArray) writer.Array(replies.size());
  for (const std::string_view reply : replies) {
    if (joint == Joint::kArray) out->append(reply.substr(reply.find('\n') + 1));
    if (joint == Joint::kSum) sum += reply == ":1\r\n" ? 1 : 0;
  }
  if (joint == Joint::kSum) writer.Integer(sum);
}

ProgramOutcome CallParts::Join() {
  ProgramOutcome whole;
  whole.messages = std::exchange(messages_, {});
  std::vector<size_t> taken(parts_.size());  // replies
  std::vector<std::string_view> replies;
  auto piece = pieces_.begin();
  for (const Command& command : commands_) {
    replies.clear();
    for (; replies.size() < command.pieces; ++piece) {
      const ProgramOutcome& outcome = parts_[*piece].outcome;
      const size_t index = taken[*piece]++;
      const size_t begin = index == 0 ? 0 : outcome.ends[index - 1];
      replies.push_back(std::string_view(outcome.reply).substr(begin, outcome.ends[index] - begin));
    }
    JoinReplies(command.joint, replies, &whole.reply);
    whole.ends.push_back(whole.reply.size());
  }
  for (Part& part : parts_) {
    ProgramOutcome outcome = std::exchange(part.outcome, {});
    whole.changed = whole.changed || outcome.changed;
    whole.hits += outcome.hits;
    whole.misses += outcome.misses;
    std::ranges::move(outcome.events, std::back_inserter(whole.events));
  }
  return whole;
}

}  // namespace cartwheel
