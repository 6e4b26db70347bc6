#include "tests/simulation/strict/watch_clients.h"

#include <cstdlib>
#include <utility>

#include "tests/simulation/programs.h"
#include "tests/times.h"

namespace cartwheel::sim::strict {
namespace {

// Values repeat, so only the version shows a change.
constexpr const char* kWatchedWrite =
    "local kind = redis.call('type', KEYS[1]).ok "
    "if kind ~= 'none' and ARGV[1] == '0' then redis.call('del', KEYS[1]) "
    "elseif kind ~= 'string' and ARGV[1] == '1' then redis.call('rpush', KEYS[1], 'v') "
    "else redis.call('set', KEYS[1], 'v') end "
    "return redis.call('incr', KEYS[2])";

Key WatchedKey() { return {kMainDb, "watched"}; }

}  // namespace

Command WatchClients::AnyWrite() {
  return {
      "eval", kWatchedWrite, "2", WatchedKey().bytes, "writes", std::to_string(random_.Below(3))};
}

void WatchClients::AddAny() {
  if (random_.Chance(1, 5)) {
    return requests_->Add(MakeTransaction(WatchedKey(), {AnyWrite()}),
                          [](const Span&, const std::vector<Reply>&) {});
  }
  if (ready_.empty() || random_.Chance(1, 4)) return AddWatch();
  AddExec(ready_.front());
  ready_.pop_front();
}

void WatchClients::AddCount(std::function<void(int64_t writes)> on_done, bool must_lead) {
  requests_->Add(ProgramOf(kMainDb, {"get", "writes"}),
                 [must_lead, on_done = std::move(on_done)](const Span& span,
                                                           const std::vector<Reply>& replies) {
                   if (must_lead && span.may_repeat) return;
                   if (span.is_done()) on_done(std::strtoll(replies[0].text.c_str(), nullptr, 10));
                 });
}

void WatchClients::AddWatch() {
  const auto watch = std::make_shared<Watch>();
  AddCount([watch](int64_t writes) { watch->writes_before = writes; }, true);
  requests_->Add(ReadOperation{.key = WatchedKey(), .watches = true},
                 [this, watch](const Span& span, const std::vector<Reply>& replies) {
                   if (!span.is_done()) return;
                   watch->began_us = span.began_us;
                   watch->version = static_cast<uint64_t>(replies[0].integer);
                   ready_.push_back(watch);
                 });
  AddCount([watch](int64_t writes) { watch->writes_after = writes; });
}

// A missing key may have come and gone without a trace. The server aborts so late an EXEC itself.
bool WatchClients::MayLackTombstone(const Watch& watch, const Span& exec) const {
  if (IsLiveVersion(watch.version.value_or(0))) return false;
  return plot_.Has(FaultKind::kClockJump) || plot_.Has(FaultKind::kClockDrift) ||
         exec.ended_us - watch.began_us > plot_.world.LeastTombstoneAgeUs() / 2;
}

void WatchClients::AddExec(const std::shared_ptr<Watch>& watch) {
  const Key key = WatchedKey();
  requests_->Add(MakeTransaction(key, {AnyWrite()}, {{key, watch->version.value_or(0)}}),
                 [this, watch](const Span& span, const std::vector<Reply>& replies) {
                   if (!span.is_done()) return;
                   if (replies[0].type != Reply::Type::kInteger) {
                     watch->aborted_exec = span;
                   } else if (replies[0].integer - 1 > watch->writes_after.value_or(INT64_MAX) &&
                              !MayLackTombstone(*watch, span)) {
                     requests_->Fail(span.Text() + " ran, although its watched key had changed");
                   }
                 });
  AddCount([this, watch](int64_t writes) {
    if (watch->aborted_exec && watch->writes_before == writes)
      requests_->Fail(watch->aborted_exec->Text() + " did not run, although nobody had written");
  });
}

}  // namespace cartwheel::sim::strict
