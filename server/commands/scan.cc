// Commands over the keys of the whole ring: SCAN, KEYS, RANDOMKEY, DYN.CONFLICTS. Each page of keys
// is one operation of the core, and starts at a cursor. Cursors are valid on every node and after
// restarts. In a strict database, KEYS and RANDOMKEY are one program at the home instead.
#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/glob.h"
#include "base/text.h"
#include "commands/scan_cursor.h"
#include "commands/scan_options.h"
#include "server/commands/families.h"
#include "server/commands/readable_keys.h"
#include "server/execution/command.h"
#include "server/execution/programs.h"
#include "server/execution/replies.h"
#include "server/users/rules/acl_user.h"

namespace cartwheel {
namespace {

// One page of SCAN looks at no more than this, whatever COUNT says: a page is one turn's work.
constexpr uint64_t kMaxScanCount = 10000;
constexpr uint32_t kKeysPageCount = 1000;
// RANDOMKEY picks among this many neighbours, so a key after a wide gap is not much likelier.
constexpr uint32_t kRandomKeys = 16;

// A long pattern against long keys takes seconds. Other clients are served after this many steps.
constexpr int64_t kScanSteps = 2'000'000;
constexpr int64_t kScanPauseUs = 1000;

// The state of SCAN and KEYS between pages.
struct ScanState : CallState {
  std::string pattern;
  bool matches_all = true;
  std::optional<std::string> type;  // the TYPE filter; nothing: all types
  uint64_t first = 0;               // SCAN: the client's cursor
  bool conflicts = false;           // it is DYN.CONFLICTS
  ScanAnswer page;
  size_t looked_at = 0;            // keys of the page
  std::optional<GlobMatch> match;  // of the next one, if it was interrupted
  std::vector<std::string> found;  // SCAN: in this page; KEYS: in all

  bool LookOn();
};

// Moves the page's matching keys to `found`. Returns false if the slice ends first.
bool ScanState::LookOn() {
  int64_t steps = kScanSteps;
  for (; looked_at < page.keys.size(); ++looked_at) {
    std::string& key = page.keys[looked_at].key;
    if (type && !EqualsIgnoreCase(NameOf(page.keys[looked_at].type), *type)) continue;
    if (!matches_all) {
      if (!match) match.emplace(pattern, key);
      const GlobMatch::Outcome outcome = match->Go(&steps);
      if (outcome == GlobMatch::Outcome::kUndecided) return false;
      match.reset();
      if (outcome == GlobMatch::Outcome::kDiffers) continue;
    }
    found.push_back(std::move(key));
  }
  return true;
}

// Pages may overlap where many keys share a cursor.
void SortAndUnite(std::vector<std::string>* keys) {
  std::sort(keys->begin(), keys->end());
  keys->erase(std::unique(keys->begin(), keys->end()), keys->end());
}

// Filters the page in slices, then calls `then`.
template <Joined then>
void LookThrough(Call& call) {
  if (!call.StateAs<ScanState>().LookOn()) return call.Later(kScanPauseUs, LookThrough<then>);
  then(call);
}

template <Joined then>
void TakePage(Call& call, Answer& answer) {
  ScanAnswer* const page = call.Expect<ScanAnswer>(answer);
  if (page == nullptr) return;
  ScanState& state = call.StateAs<ScanState>();
  state.page = std::move(*page);
  state.looked_at = 0;
  LookThrough<then>(call);
}

ScanOperation PageFrom(Call& call, uint64_t cursor, uint32_t count) {
  const bool conflicts = call.StateAs<ScanState>().conflicts;
  return {call.db(), cursor, count, call.r(), call.session().lists_ring || conflicts, conflicts};
}

void ReplyScanPage(Call& call) {
  ScanState& state = call.StateAs<ScanState>();
  if (!MayEndPage(state.first, state.page.cursor))
    return call.Start(PageFrom(call, state.page.cursor, 1), TakePage<ReplyScanPage>);
  if (state.conflicts || HidesKeys(call)) KeepReadable(call, &state.found);
  // The next page has the keys from the round cursor on.
  const uint64_t end = RoundCursor(state.page.cursor);
  while (end != state.page.cursor && !state.found.empty() &&
         ToCursor(call.server().node->keys().Place({call.db(), state.found.back()})) >= end)
    state.found.pop_back();
  ReplyWriter reply = call.Reply();
  reply.Array(2);
  reply.Bulk(std::to_string(end));
  reply.Array(state.found.size());
  for (const std::string& key : state.found) reply.Bulk(key);
}

void StartScan(Call& call, bool conflicts) {
  const auto cursor = ParseCursor(call.arg(1));
  if (!cursor) return call.Error(kInvalidCursor);
  const auto options = ParseScanOptions(call.args().subspan(2), Scanned::kKeys);
  if (!options) return call.Error(options.error().message);
  if (conflicts && options->type) return call.Error("ERR syntax error");
  auto state = std::make_unique<ScanState>();
  state->conflicts = conflicts;
  state->pattern = options->pattern;
  state->matches_all = options->matches_all();
  state->type = options->type;
  state->first = *cursor;
  call.state = std::move(state);
  const auto count = static_cast<uint32_t>(std::min(options->count, kMaxScanCount));
  call.Start(PageFrom(call, *cursor, count), TakePage<ReplyScanPage>);
}

void ScanCommand(Call& call) { StartScan(call, false); }

void DynConflictsCommand(Call& call) {
  if (RingKnown(call)) StartScan(call, true);
}

void GoOnWithKeys(Call& call) {
  ScanState& state = call.StateAs<ScanState>();
  if (state.page.cursor != 0) {
    return call.Start(ScanOperation{call.db(), state.page.cursor, kKeysPageCount, call.r(),
                                    call.session().lists_ring},
                      TakePage<GoOnWithKeys>);
  }
  if (HidesKeys(call)) KeepReadable(call, &state.found);
  SortAndUnite(&state.found);
  ReplyWriter reply = call.Reply();
  reply.Array(state.found.size());
  for (const std::string& key : state.found) reply.Bulk(key);
}

bool ListsAtHome(const Call& call) {
  const Server& server = call.server();
  if (!server.node->cluster().serves() || !IsInStrictDatabase(call) || HidesKeys(call))
    return false;
  // In cluster mode, only one node lists a slot.
  return call.session().lists_ring || server.options.mode != RedisMode::kCluster ||
         server.node->keys().IsFirstLiveReplica({call.db(), ""});
}

void KeysCommand(Call& call) {
  if (ListsAtHome(call)) return RunListingAtHome(call);
  auto state = std::make_unique<ScanState>();
  state->pattern = call.arg(1);
  state->matches_all = state->pattern == "*";
  call.state = std::move(state);
  call.Start(ScanOperation{call.db(), 0, kKeysPageCount, call.r(), call.session().lists_ring},
             TakePage<GoOnWithKeys>);
}

struct RandomKeyState : CallState {
  uint64_t start = 0;    // where on the ring it began
  uint64_t cursor = 0;   // where it goes on
  bool wrapped = false;  // past the end, and on from the beginning
  std::vector<std::string> found;
};

void TakeRandomPage(Call& call, Answer& answer);

void AskForRandomPage(Call& call) {
  const RandomKeyState& state = call.StateAs<RandomKeyState>();
  const auto missing =
      static_cast<uint32_t>(HidesKeys(call) ? kKeysPageCount : kRandomKeys - state.found.size());
  call.Start(ScanOperation{call.db(), state.cursor, missing, call.r(), call.session().lists_ring},
             TakeRandomPage);
}

void TakeRandomPage(Call& call, Answer& answer) {
  ScanAnswer* page = call.Expect<ScanAnswer>(answer);
  if (page == nullptr) return;
  RandomKeyState& state = call.StateAs<RandomKeyState>();
  for (ScanAnswer::Found& found : page->keys) state.found.push_back(std::move(found.key));
  if (HidesKeys(call)) KeepReadable(call, &state.found);
  const bool around = state.wrapped && (page->cursor == 0 || page->cursor > state.start);
  if (state.found.size() < kRandomKeys && !around) {
    state.wrapped = state.wrapped || page->cursor == 0;
    state.cursor = page->cursor;
    // Serves other clients in between if many keys are dead or hidden.
    if ((page->keys.empty() || HidesKeys(call)) && page->cursor != 0)
      return call.Later(kScanPauseUs, AskForRandomPage);
    return AskForRandomPage(call);
  }
  SortAndUnite(&state.found);
  if (state.found.empty()) return call.Reply().Null();
  call.Reply().Bulk(state.found[call.server().random.Below(state.found.size())]);
}

// A random place on the ring, or in the one slot where all keys of the database lie.
uint64_t RandomCursor(const Call& call) {
  Server& server = call.server();
  const auto slot = server.node->cluster().state().settings.keys.SlotOfAll(call.db());
  if (!slot) return server.random.Below(kCursorEnd);
  return CursorOfSlot(*slot) + server.random.Below(uint64_t{1} << kCursorHashBits);
}

// Reads the keys after a random place, and picks one of them at random.
void RandomKeyCommand(Call& call) {
  if (ListsAtHome(call)) return RunListingAtHome(call);
  auto state = std::make_unique<RandomKeyState>();
  state->start = RandomCursor(call);
  state->cursor = state->start;
  call.state = std::move(state);
  AskForRandomPage(call);
}

constexpr CommandRow kScanCommands[] = {
    {"keys", 2, kReadonly | kAllKeys | kDangerous, kNoKeys, KeysCommand, "1.0.0",
     "Lists the keys that match a pattern.", "pattern", kWholeRing},
    {"randomkey", 1, kReadonly | kAllKeys, kNoKeys, RandomKeyCommand, "1.0.0",
     "A random key of the ring.", "", kWholeRing},
    {"scan", -2, kReadonly | kAllKeys, kNoKeys, ScanCommand, "2.8.0",
     "Lists the keys of the whole ring page by page.",
     "cursor [MATCH pattern] [COUNT count] [TYPE type]",
     "a cursor works on every node and after restarts"},
};

constexpr CommandRow kConflictCommands[] = {
    {"dyn.conflicts", -2, kReadonly | kAllKeys, kNoKeys, DynConflictsCommand, "7.0.0",
     "Lists the keys that have several different values, page by page.",
     "cursor [MATCH pattern] [COUNT count]"},
};

}  // namespace

CommandFamily ConflictCommands() { return {"dynamo", kConflictCommands}; }
CommandFamily ScanCommands() { return {"generic", kScanCommands}; }

}  // namespace cartwheel
