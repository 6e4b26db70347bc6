#include "ctl/changes/steps.h"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "ctl/frame/stop.h"

namespace cartwheel::ctl {
namespace {

constexpr int64_t kShortestStepMs = 125;
constexpr int64_t kStepRetryMs = 50;
// A step fails whenever a node comes or goes, so the first failures are no news.
constexpr int64_t kQuietFailingMs = 5000;
constexpr size_t kMostNameBytes = 200;

// The elements of the reply to DYN.BACKUP STEP.
enum StepField : uint8_t { kStepId, kStepBytes, kStepPlace, kStepTime, kStepLost };

}  // namespace

Steps::Steps(Ring* ring, std::string name, RdbFamily family, std::string spool_directory,
             Console* console)
    : ring_(ring),
      name_(name.size() > kMostNameBytes ? name.substr(0, kMostNameBytes) : std::move(name)),
      family_(family),
      spool_directory_(std::move(spool_directory)),
      console_(console) {}

// kBusy: the same node may succeed soon.
Result<Step> Steps::TryOnce(const std::string& place, bool is_sure) {
  const Result<Connection*> node = ring_->In(0);
  if (!node) return std::unexpected(node.error());
  auto rdb = ScratchFile::Create(spool_directory_);
  if (!rdb) return std::unexpected(rdb.error());
  Command command = {"DYN.BACKUP", "STEP", name_, place};
  if (family_ == RdbFamily::kValkey) command.emplace_back("VALKEY");
  if (is_sure) command.emplace_back("SURE");
  due_ms_ = SteadyMs() + interval_ms_;
  for (;;) {
    SendCommand(command, *node);
    const Result<Reply> reply = (*node)->Receive();
    if (!reply) return std::unexpected(reply.error());
    if (IsRingFailure(*reply)) return Error(ErrorCode::kBusy, reply->text);
    const std::vector<Reply>& fields = reply->elements;
    if (reply->text.starts_with("ERR syntax error"))
      return Error(ErrorCode::kInvalid, "the ring's release has no stream of changes: upgrade it");
    if (fields.size() <= kStepLost)
      return Error(ErrorCode::kInvalid, "the ring gives no changes: " + reply->text);
    if (auto spooled = (*rdb)->Append(fields[kStepBytes].text); !spooled)
      return std::unexpected(spooled.error());
    if (!fields[kStepPlace].text.empty() || !fields[kStepLost].text.empty()) {
      return Step{*std::move(rdb), fields[kStepPlace].text, fields[kStepTime].integer,
                  fields[kStepLost].text};
    }
    command = {"DYN.BACKUP", "MORE", std::to_string(fields[kStepId].integer)};
  }
}

Result<Step> Steps::Take(const std::string& place, bool is_sure) {
  for (const int64_t start_ms = SteadyMs();;) {
    Result<Step> step = TryOnce(place, is_sure);
    if (step) {
      ring_->NoteServed();
      // A cache has room for only so many changed keys in a step.
      if (!step->why_lost.empty() && ring_->evicts())
        interval_ms_ = std::max(interval_ms_ / 2, kShortestStepMs);
      return step;
    }
    const Status& why = step.error();
    if (why.code != ErrorCode::kBusy && why.code != ErrorCode::kIo) return step;
    if (StopRequested() && !is_sure) return Interrupted();
    if (why.code == ErrorCode::kBusy && SteadyMs() - start_ms < kQuietFailingMs) {
      SleepMs(kStepRetryMs);
    } else if (auto recovered = ring_->Recover(why.message); !recovered) {
      return std::unexpected(recovered.error());
    }
  }
}

bool Steps::IsDue() const { return SteadyMs() >= due_ms_; }

bool Steps::AwaitDue() const {
  while (!StopRequested() && !IsDue())
    SleepMs(std::clamp<int64_t>(due_ms_ - SteadyMs(), 1, kStepRetryMs));
  return !StopRequested();
}

Result<Fetched> Steps::FetchSnapshot(const std::string& place,
                                     const std::function<Result<void>()>& restart,
                                     const OnBackupBytes& take) {
  Result<void> taken;
  const auto take_and_say = [&](std::string bytes, std::string_view signature) {
    StayKnown(place);
    return taken = take(std::move(bytes), signature);
  };
  for (;;) {
    if (auto begun = restart(); !begun) return std::unexpected(begun.error());
    Progress progress(console_, "fetching a snapshot", {});
    // A connection of its own, because steps may be read meanwhile.
    Result<Fetched> fetched =
        Connection::Open(ring_->Candidates().front(), 5 * kSilenceMs)
            .and_then([&](const std::unique_ptr<Connection>& node) {
              return FetchBackup(node.get(), family_, false, take_and_say, &progress);
            });
    if (fetched && fetched->partitions_behind > 0) {
      console_->Warn(
          fmt::format("the snapshot may lack the latest writes of {}, whose replicas "
                      "are behind, down or full",
                      Counted(fetched->partitions_behind, "partition")));
    }
    if (fetched || !taken || StopRequested() || fetched.error().message.contains("NOPERM"))
      return fetched;
    if (auto recovered = ring_->Recover(fetched.error().message); !recovered)
      return std::unexpected(recovered.error());
  }
}

void Steps::StayKnown(const std::string& place) {
  constexpr int64_t kSayEveryMs = 10'000;
  if (place.empty() || SteadyMs() < say_ms_) return;
  say_ms_ = SteadyMs() + kSayEveryMs;
  SayStored(place);
}

void Steps::Say(Words command) {
  (void)ring_->In(0).and_then([command](Connection* node) { return node->Call(command); });
}

}  // namespace cartwheel::ctl
