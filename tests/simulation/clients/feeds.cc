#include "tests/simulation/clients/feeds.h"

#include <algorithm>
#include <utility>

#include "commands/streams/stream_group.h"
#include "storage/record.h"
#include "tests/simulation/programs.h"
#include "tests/times.h"

namespace cartwheel::sim {
namespace {

constexpr uint64_t kFirstFeedId = uint64_t{1} << 42;  // other clients' operations are below
constexpr int64_t kFeedGapUs = 100 * kMs;
constexpr int64_t kAskAnewUs = 200 * kMs;
constexpr char kGroup[] = "g";

}  // namespace

Feeds::Feeds(World* world, uint64_t seed)
    : world_(world), random_(seed), feeds_(2), last_id_(kFirstFeedId) {
  for (size_t feed = 0; feed < feeds_.size(); ++feed) {
    keys_.push_back({static_cast<uint32_t>(random_.Below(2)), "feed:" + std::to_string(feed)});
  }
}

bool Feeds::Owns(std::string_view image) { return ParseRecord(image)->key.starts_with("feed:"); }

void Feeds::Fail(size_t feed, const std::string& what) {
  if (!failure_) failure_ = keys_[feed].bytes + ": " + what;
}

void Feeds::Begin() {
  going_ = true;
  Next();
}

void Feeds::Next() {
  const auto gap_us = static_cast<int64_t>(random_.Below(2 * kFeedGapUs));
  world_->Call(world_->now_us() + gap_us, [this] {
    if (!going_) return;
    const size_t feed = random_.Below(feeds_.size());
    const uint64_t dice = random_.Below(100);
    if (dice < 50) {
      const std::string item = std::to_string(++last_item_);
      feeds_[feed].items[item];
      Ask({.what = What::kAdd, .feed = feed, .item = item},
          {"xadd", keys_[feed].bytes, "*", "f", item});
    } else if (dice < 90) {
      Read(feed, false);
    } else {
      Claim(feed, false);
    }
    Next();
  });
}

void Feeds::Close() {
  for (size_t feed = 0; feed < feeds_.size(); ++feed) Claim(feed, true);
}

// Any node serves any client. If none is up, nobody asks.
void Feeds::Ask(Asked asked, const std::vector<std::string>& words) {
  const int first = static_cast<int>(random_.Below(static_cast<uint64_t>(world_->size())));
  asked.node = first;
  while (!world_->IsUp(asked.node)) {
    asked.node = (asked.node + 1) % world_->size();
    if (asked.node == first) return AskAnew(asked);
  }
  const uint64_t id = ++last_id_;
  const Key& key = keys_[asked.feed];
  world_->Trace("client " + std::to_string(id) + " asks " + std::to_string(asked.node + 1) +
                " for " + words[0] + " " + key.bytes);
  asked.began_us = world_->now_us();
  const int node = asked.node;
  const bool waits = asked.waits;
  asked_.emplace(id, std::move(asked));
  CHECK(world_->Submit(node, {id, MakeProgram(key, {words.begin(), words.end()}, waits)}));
}

// During Close, a client repeats each request until it gets an answer.
void Feeds::AskAnew(const Asked& asked) {
  if (!asked.closes) return;
  const size_t feed = asked.feed;
  world_->Call(world_->now_us() + kAskAnewUs, [this, feed] { Claim(feed, true); });
}

// Takes over the entries that other consumers got and did not acknowledge.
void Feeds::Claim(size_t feed, bool closes) {
  Ask({.what = What::kClaim, .feed = feed, .closes = closes},
      {"xautoclaim", keys_[feed].bytes, kGroup, "heir", closes ? "0" : "1000", "0", "COUNT",
       closes ? "10000" : "3"});
}

void Feeds::Read(size_t feed, bool closes) {
  const std::string consumer = "c" + std::to_string(random_.Below(3));
  std::vector<std::string> words = {"xreadgroup", "GROUP",           kGroup,
                                    consumer,     "COUNT",           closes ? "10000" : "3",
                                    "STREAMS",    keys_[feed].bytes, ">"};
  const bool waits = !closes && random_.Chance(1, 2);
  if (waits) words.insert(words.begin() + 4, {"BLOCK", std::to_string(random_.Below(5000) + 1)});
  Ask({.what = What::kRead, .feed = feed, .closes = closes, .waits = waits}, words);
}

bool Feeds::OnAnswer(const Answer& answer) {
  const auto it = asked_.find(answer.id);
  if (it == asked_.end()) return false;
  const Asked asked = std::move(it->second);
  asked_.erase(it);
  const auto* program = std::get_if<ProgramAnswer>(&answer.result);
  if (program != nullptr) {
    TakeReply(asked, program->outcome.reply);
  } else {
    AskAnew(asked);
  }
  return true;
}

void Feeds::TakeReply(const Asked& asked, const std::string& reply) {
  Feed& feed = feeds_[asked.feed];
  const std::string& key = keys_[asked.feed].bytes;
  if (reply.starts_with("-NOGROUP")) {
    return Ask({.what = What::kCreate, .feed = asked.feed, .closes = asked.closes},
               {"xgroup|create", "create", key, kGroup, "0", "MKSTREAM"});
  }
  switch (asked.what) {
    case What::kAdd:
      if (!reply.starts_with('$')) return Fail(asked.feed, "XADD answers " + TextOf(reply));
      feed.items[asked.item].id = TextOf(reply);
      // A write minted before a loss may be gone, whenever it was acknowledged.
      if (asked.began_us > lost_us_) feed.items[asked.item].added_us = world_->now_us();
      return;
    case What::kCreate:
    case What::kAcknowledge:
      if (asked.closes) Claim(asked.feed, true);
      return;
    case What::kClaim:
    case What::kRead: break;
  }
  const std::vector<std::string> ids = TakeEntries(asked.feed, TextsOf(reply));
  if (!ids.empty()) {
    // Some consumers die before they are done.
    if (!asked.closes && random_.Chance(1, 5)) return;
    std::vector<std::string> words = {"xack", key, kGroup};
    words.insert(words.end(), ids.begin(), ids.end());
    return Ask({.what = What::kAcknowledge, .feed = asked.feed, .closes = asked.closes}, words);
  }
  if (!asked.closes) return;
  if (asked.what == What::kClaim) return Read(asked.feed, true);
  feed.closed = true;
}

// `texts` holds a key or an id, and then each entry's id, field and value.
std::vector<std::string> Feeds::TakeEntries(size_t feed, const std::vector<std::string>& texts) {
  std::vector<std::string> ids;
  for (size_t i = 1; i + 2 < texts.size(); i += 3) {
    ids.push_back(texts[i]);
    const auto item = feeds_[feed].items.find(texts[i + 2]);
    if (item == feeds_[feed].items.end()) {
      Fail(feed, "nobody added " + texts[i + 2]);
    } else {
      item->second.taken = true;
      item->second.id = texts[i];  // the answer to its XADD may have been lost
    }
  }
  return ids;
}

void Feeds::OnNodeDown(int node) {
  std::vector<Asked> lost;
  std::erase_if(asked_, [&](const auto& entry) {
    if (entry.second.node != node) return false;
    lost.push_back(entry.second);
    return true;
  });
  for (const Asked& asked : lost) AskAnew(asked);
}

void Feeds::Lost(int64_t since_us) {
  lost_us_ = world_->now_us();
  for (Feed& feed : feeds_) {
    for (auto& [name, item] : feed.items) {
      if (item.added_us >= since_us) item.added_us = kNever;
    }
  }
}

void Feeds::Final(size_t feed, const Object& object) {
  if (!feeds_[feed].closed) return Fail(feed, "its clients were not done");
  std::map<std::string, int> with_id;
  for (const auto& [name, item] : feeds_[feed].items) ++with_id[item.id];
  for (const auto& [name, item] : feeds_[feed].items) {
    // If both sides of a network partition gave one id, one XACK may have ended both entries.
    if (item.added_us != kNever && !item.taken && with_id[item.id] == 1) {
      Fail(feed, "nobody got " + name + ", which is " + item.id);
    }
  }
  Object copy = object;
  Collection elements(ElementKind::kStream, {world_->NowOf(0).wall_ms, 0}, &copy);
  StreamGroup group(Stream(&elements), kGroup);
  const uint64_t pending = group.stream().CountOf(group.names().Pending());
  if (pending > 0) Fail(feed, std::to_string(pending) + " entries are still pending");
}

}  // namespace cartwheel::sim
