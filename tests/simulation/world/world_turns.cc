// The end of a node's turn, as the driver does it (cluster/api/effects.h). The world stores the
// node's writes. It sends the node's messages and answers once they may leave. Then it plans the
// next tick.
#include <algorithm>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/check.h"
#include "cluster/node/control_image.h"
#include "tests/simulation/world/world.h"

namespace cartwheel::sim {

bool World::CrashesAt(int node, int stage) const {
  const SimNode& n = at(node);
  return n.crash_stage == stage && n.engine.sequences().applied != n.engine.written();
}

void World::EndTurn(int node) {
  SimNode& n = at(node);
  n.node->EndTurn(NowOf(node), &effects_);
  runs_.Translate(&effects_);
  if (!broken_) broken_ = runs_.failure();
  for (const Answer& answer : effects_.answers) {
    if (!broken_)
      broken_ = n.read_order.Judge(answer.id, answer, n.options.evicts != Evicts::kNothing);
  }
  if (effects_.stop && !broken_) {
    broken_ = "node " + std::to_string(node + 1) + " stops: " + *effects_.stop;
  }
  if (n.node->status().counters().states_refused > 0 && !options_.expects_forgeries && !broken_) {
    broken_ = "node " + std::to_string(node + 1) + " refuses a cluster state of its ring";
    for (const LogLine& line : effects_.log) *broken_ += line.peer != 0 ? ": " + line.text : "";
  }
  const bool departs = effects_.departed;
  const uint64_t refused = n.node->status().counters().disk_full_refusals;
  if (refused != n.refused_for_room) hits_.Count(FaultKind::kDiskFull);
  n.refused_for_room = refused;
  const bool dies = CrashesAt(node, 0) || CrashesAt(node, 1) || CrashesAt(node, 2);
  const int stage = dies ? *n.crash_stage : -1;
  if (effects_.control && stage != 0) {
    n.control = *std::move(effects_.control);
    if (n.first_control.empty()) n.first_control = n.control;
    // The image of a later release may not decode, and a test may stop its tampering again.
    const Result<MembershipImage> stored =
        DecodeControlImage(n.control, kThisRelease).and_then([](const ControlImage& image) {
          return DecodeMembershipImage(image.membership);
        });
    if (stored && WatchesRegister()) {
      broken_ = register_watch_.NoteStored(IdOf(node), *stored);
    } else {
      register_watch_.Forget(IdOf(node));
    }
    if (is_mixed_) n.level_of_peers = n.node->LevelOfPeers();
    if (on_control_) on_control_(node);
    if (now_us_ < n.syncs_hang_until_us) Pause(node, n.syncs_hang_until_us);
  }
  const bool early = options_.mutant == Mutant::kAckBeforeStored;
  if (!dies || stage == 2) CHECK(n.engine.Flush().has_value());
  for (const MemoryWanted& wanted : effects_.memory_wanted) {
    FindMemory(node, wanted.id, !wanted.cold.empty());
  }
  if (!dies || early) {
    const Sequences reached =
        early ? Sequences{UINT64_MAX, UINT64_MAX, UINT64_MAX} : n.engine.sequences();
    for (const NodeId silent : effects_.silent_links) {
      if (const int peer = IndexOf(silent); peer >= 0) network_.HangUp(now_us_, node, peer);
    }
    for (const Send& send : effects_.outbox.sends) {
      Packet packet{send.to, send.response, effects_.outbox.CopyFrame(send)};
      if (MayLeave(send.after, send.synced, reached)) {
        Dispatch(node, std::move(packet));
        continue;
      }
      if (send.synced) n.engine.SyncSoon(send.after);
      n.waiting.push_back({send.after, send.synced, std::move(packet)});
    }
    for (SendToAddress& send : effects_.sends_to_address) {
      const int peer = NodeAt(send.to);
      if (peer < 0 || peer == node) continue;
      network_.SendToAddress(now_us_, node, peer, std::move(send.frame));
    }
    for (const Published& one : std::exchange(effects_.published, {}))
      observer_->OnPublished(node, one);
    // Answers leave last, because the observer may submit more operations.
    const std::vector<Answer> answers = std::move(effects_.answers);
    effects_.answers.clear();
    for (const Answer& answer : answers) {
      if (answer.after <= reached.stored) {
        Note(6, static_cast<uint64_t>(node), answer.id, answer.result.index());
        observer_->OnAnswer(node, answer);
      } else {
        n.waiting.push_back({answer.after, false, answer});
      }
    }
  }
  if (dies) {
    hits_.Count(FaultKind::kCommitCrash);
    Crash(node, Loss::kNothing);
    return;
  }
  if (departs) {
    Trace("node " + std::to_string(node + 1) + " departs");
    GoForGood(node);
    Crash(node, Loss::kNothing);
    return;
  }
  if (n.slow_us > 0 && !StandsStill(n)) {
    hits_.Count(FaultKind::kSlowNode);
    n.busy_until_us = now_us_ + n.slow_us;
    events_.Push(
        {.time_us = n.busy_until_us, .kind = EventKind::kResume, .a = static_cast<uint32_t>(node)});
  }
  PlanSync(node);
  PlanEarlySync(node);
  PlanTick(node);
}

void World::Dispatch(int node, Packet packet) {
  const int to = IndexOf(packet.to);
  CHECK(to != node);
  if (to >= 0) network_.Send(now_us_, node, to, packet.response, std::move(packet.frame));
}

void World::SendStored(int node) {
  SimNode& n = at(node);
  const Sequences reached = n.engine.sequences();
  std::vector<Answer> answers;
  for (auto it = n.waiting.begin(); it != n.waiting.end();) {
    if (!MayLeave(it->after, it->synced, reached)) {
      ++it;
      continue;
    }
    if (auto* packet = std::get_if<Packet>(&it->effect)) {
      Dispatch(node, std::move(*packet));
    } else {
      answers.push_back(std::get<Answer>(std::move(it->effect)));
    }
    it = n.waiting.erase(it);
  }
  for (const Answer& answer : answers) {
    Note(6, static_cast<uint64_t>(node), answer.id, answer.result.index());
    observer_->OnAnswer(node, answer);
  }
}

void World::PlanTick(int node) {
  SimNode& n = at(node);
  if (n.node == nullptr) return;
  const int64_t due_us = std::max(n.clock.WhenMono(n.node->NextDeadline()), now_us_ + 1);
  constexpr int kMostTurnsWithoutRest = 200'000;
  n.turns_without_rest = due_us == now_us_ + 1 ? n.turns_without_rest + 1 : 0;
  if (n.turns_without_rest == kMostTurnsWithoutRest && !broken_) {
    broken_ = "node " + std::to_string(node + 1) + " never sleeps: a deadline stays due";
  }
  // If the deadline moved to a later time, the old tick finds that out.
  if (n.tick_planned_us <= due_us) return;
  n.tick_planned_us = due_us;
  events_.Push({.time_us = due_us,
                .kind = EventKind::kTick,
                .a = static_cast<uint32_t>(node),
                .b = ++n.tick_generation});
}

void World::PlanSync(int node) {
  SimNode& n = at(node);
  if (n.sync_planned || !n.engine.HasUnsynced()) return;
  n.sync_planned = true;
  const bool always = n.engine.policy() == SyncPolicy::kAlways;
  const int64_t takes_us =
      100 + static_cast<int64_t>(random_.Below(static_cast<uint64_t>(options_.max_sync_us)));
  events_.Push({.time_us = now_us_ + takes_us + (always ? 0 : 1'000'000),
                .kind = EventKind::kSynced,
                .a = static_cast<uint32_t>(node),
                .b = n.incarnation,
                .c = n.engine.written()});
}

// Under everysec, a disk syncs early only if somebody waits for it.
void World::PlanEarlySync(int node) {
  SimNode& n = at(node);
  if (n.early_sync_planned || !n.engine.SyncIsWanted()) return;
  n.early_sync_planned = true;
  const int64_t takes_us =
      100 + static_cast<int64_t>(random_.Below(static_cast<uint64_t>(options_.max_sync_us)));
  events_.Push({.time_us = now_us_ + takes_us,
                .kind = EventKind::kSynced,
                .flag = true,
                .a = static_cast<uint32_t>(node),
                .b = n.incarnation,
                .c = n.engine.written()});
}

}  // namespace cartwheel::sim
