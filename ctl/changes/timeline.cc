#include "ctl/changes/timeline.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <utility>
#include <vector>

#include "base/decimal.h"
#include "ctl/changes/times.h"
#include "ctl/frame/stop.h"

namespace cartwheel::ctl {
namespace {

// A little under two seconds, because a step gets its time just after its cut.
constexpr int64_t kMostStepAgeMs = 1900;

struct Flush {
  std::optional<uint32_t> db;  // nothing: all
  int64_t before_ms = 0;       // the time of the step before it
};

struct Covered {
  int64_t from_ms = 0;
  int64_t to_ms = 0;  // the time of its last step
};

struct Timeline {
  std::vector<int64_t> steps_ms;
  std::vector<Covered> covered;
  std::vector<Flush> flushes;
  bool is_cut = false;
  std::optional<Status> damage;  // it hides all later steps
};

Result<Timeline> ReadTimeline(const Folder& folder, const Generation& generation) {
  Timeline line;
  bool has_changes = false;
  std::vector<Flush> flushes;
  const auto on_record = [&](const AofRecord* record) -> Result<void> {
    has_changes = true;
    if (record->is_flush())
      flushes.push_back({record->Is("FLUSHDB") ? std::optional(record->db) : std::nullopt});
    if (record->Is(kLostFlushNote))
      flushes.push_back({ParseUnsigned(record->words[1]).transform([](uint64_t db) {
        return static_cast<uint32_t>(db);
      })});
    if (StopRequested()) return Interrupted();
    return {};
  };
  const auto on_step = [&](const StepEnd& end) {
    const bool is_first = line.steps_ms.empty();
    if (is_first || (has_changes && end.time_ms - line.steps_ms.back() > kMostStepAgeMs))
      line.covered.push_back({end.time_ms});
    line.covered.back().to_ms = end.time_ms;
    // The generation before has the flushes of a first step.
    for (const Flush& flush : std::exchange(flushes, {})) {
      if (!is_first) line.flushes.push_back({flush.db, line.steps_ms.back()});
    }
    line.steps_ms.push_back(end.time_ms);
    has_changes = false;
    return true;
  };
  const Result<bool> is_cut = folder.Read(generation, on_record, on_step);
  if (!is_cut && (StopRequested() || line.steps_ms.empty())) return std::unexpected(is_cut.error());
  if (!is_cut) line.damage = is_cut.error();
  line.is_cut = is_cut.value_or(false);
  return line;
}

std::unexpected<Status> Damaged(const Timeline& line) {
  return Error(ErrorCode::kCorrupt,
               fmt::format("{}. The last moment before that is --until {}", line.damage->message,
                           FormatTime(line.steps_ms.back())));
}

Result<Moment> FindLatest(const Folder& folder, const Generation& generation, Console* console) {
  const Result<Timeline> line = ReadTimeline(folder, generation);
  if (!line) return std::unexpected(line.error());
  if (line->damage) return Damaged(*line);
  if (line->is_cut) console->Warn("the last file ends within a step, which is left out");
  return Moment{generation, line->steps_ms.back()};
}

Result<Moment> FindBeforeFlush(const Folder& folder, const std::vector<Generation>& generations,
                               std::optional<uint32_t> only_db) {
  for (const Generation& generation : generations | std::views::reverse) {
    const Result<Timeline> line = ReadTimeline(folder, generation);
    if (!line) return std::unexpected(line.error());
    if (line->damage) return Damaged(*line);
    for (const Flush& flush : line->flushes | std::views::reverse) {
      if (!only_db || !flush.db || flush.db == only_db) return Moment{generation, flush.before_ms};
    }
  }
  return Error(ErrorCode::kInvalid,
               fmt::format("{} has no flush{}: `cartwheelctl backup --list` shows its times",
                           folder.path(), only_db ? fmt::format(" of database {}", *only_db) : ""));
}

Result<Moment> FindAt(const Folder& folder, const std::vector<Generation>& generations,
                      int64_t time_ms) {
  const auto refuse = [&](const std::string& why) {
    return Error(ErrorCode::kInvalid,
                 fmt::format("{} does not cover {}: {}", folder.path(), FormatTime(time_ms), why));
  };
  const auto later = std::ranges::upper_bound(generations, time_ms, {}, &Generation::first_ms);
  if (later == generations.begin()) return refuse("it begins at " + FormatTime(later->first_ms));
  const Generation& generation = *std::prev(later);
  const Result<Timeline> line = ReadTimeline(folder, generation);
  if (!line) return std::unexpected(line.error());
  const auto next = std::ranges::upper_bound(line->steps_ms, time_ms);
  const Moment moment{generation, *std::prev(next)};
  const auto covers = [time_ms](const Covered& each) {
    return each.from_ms <= time_ms && time_ms <= each.to_ms + kMostStepAgeMs;
  };
  if (std::ranges::any_of(line->covered, covers)) return moment;
  if (next == line->steps_ms.end() && line->damage) return Damaged(*line);
  if (next == line->steps_ms.end() && later == generations.end())
    return refuse("it ends at " + FormatTime(moment.time_ms));
  return refuse(fmt::format("it has no step between {} and {}. Name one of these times",
                            FormatTime(moment.time_ms),
                            FormatTime(next != line->steps_ms.end() ? *next : later->first_ms)));
}

}  // namespace

Result<Moment> FindMoment(const Folder& folder, const std::optional<std::string>& until,
                          std::optional<uint32_t> only_db, Console* console) {
  const int64_t now_ms = WallMs();
  return folder.List().and_then([&](const std::vector<Generation>& generations) {
    if (!until) return FindLatest(folder, generations.back(), console);
    if (until == "before-flush") return FindBeforeFlush(folder, generations, only_db);
    return ParseTime(*until, now_ms).and_then([&](int64_t time_ms) {
      return FindAt(folder, generations, time_ms);
    });
  });
}

Result<void> ListFolder(const Folder& folder, Console* console) {
  const Result<std::vector<Generation>> generations = folder.List();
  if (!generations) return std::unexpected(generations.error());
  std::vector<Covered> covered;
  std::vector<Flush> flushes;
  Result<void> outcome;
  for (const Generation& generation : *generations) {
    const Result<Timeline> line = ReadTimeline(folder, generation);
    if (!line) return std::unexpected(line.error());
    if (line->damage) outcome = Damaged(*line);
    if (line->is_cut) console->Warn("a file ends within a step, which is left out");
    for (const Covered& each : line->covered) {
      if (covered.empty() || each.from_ms - covered.back().to_ms > kMostStepAgeMs)
        covered.push_back(each);
      covered.back().to_ms = std::max(covered.back().to_ms, each.to_ms);
    }
    flushes.append_range(line->flushes);
  }
  std::vector<JsonObject> ranges;
  for (const auto& [from_ms, to_ms] : covered) {
    ranges.emplace_back().Add("from_ms", from_ms).Add("to_ms", to_ms);
    console->Say(fmt::format("covered  {} to {}", FormatTime(from_ms), FormatTime(to_ms)));
  }
  std::vector<JsonObject> listed;
  for (const auto& [db, before_ms] : flushes) {
    const std::string command = db ? fmt::format("FLUSHDB {}", *db) : "FLUSHALL";
    listed.emplace_back().Add("command", command).Add("before_ms", before_ms);
    console->Say(fmt::format("flush    after {}  {}", FormatTime(before_ms), command));
  }
  console->result()
      .Add("snapshots", generations->size())
      .AddList("covered", ranges)
      .AddList("flushes", listed);
  return outcome;
}

}  // namespace cartwheel::ctl
