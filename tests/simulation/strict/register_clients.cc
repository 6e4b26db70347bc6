#include "tests/simulation/strict/register_clients.h"

#include <algorithm>
#include <utility>

#include "tests/simulation/programs.h"

namespace cartwheel::sim::strict {
namespace {

uint64_t NameIn(const Reply& reply) {
  const Names names = NamesIn(reply);
  return names.empty() ? Access::kNothing : names[0];
}

}  // namespace

RegisterClients::RegisterClients(Requests* requests, bool has_flushed_db, uint64_t seed)
    : requests_(requests),
      random_(seed),
      registers_{{{kMainDb, "plain"}},
                 {{kMainDb, "lock"}, Use::kLock},
                 {{kMainDb, "fields"}, Use::kField}} {
  if (!has_flushed_db) return;
  for (const char* name : {"a", "b", "c", "d"}) registers_.push_back({{kFlushedDb, name}});
}

void RegisterClients::AddAny() {
  Register* const one = &registers_[random_.Below(registers_.size())];
  if (one->key.db == kFlushedDb && random_.Chance(1, 3)) {
    if (random_.Chance(1, 4)) return AddFlush();
    return random_.Chance(1, 2) ? AddScan() : AddCount();
  }
  if (one->use != Use::kPlain) return random_.Chance(1, 5) ? AddExpiring(one) : AddRead(one);
  random_.Chance(1, 2) ? AddWrite(one) : AddRead(one);
}

void RegisterClients::AddLastReads() {
  for (Register& one : registers_) AddRead(&one);
  if (registers_.back().key.db == kFlushedDb) AddCount();
}

void RegisterClients::AddRead(Register* one) {
  const Key& key = one->key;
  Operation operation = ReadOperation{key};
  if (one->use == Use::kField) {
    operation = ProgramOf(key.db, {"hget", key.bytes, "f"});
  } else if (random_.Chance(2, 3)) {
    operation = ProgramOf(key.db, {"get", key.bytes});
  }
  requests_->Add(std::move(operation), [one](const Span& span, const std::vector<Reply>& replies) {
    if (span.is_done()) one->history.push_back({span, NameIn(replies[0])});
  });
}

void RegisterClients::AddWrite(Register* one) {
  const Key& key = one->key;
  const bool deletes = random_.Chance(1, 4);
  const uint64_t name = deletes ? Access::kNothing : requests_->next_id();
  const std::string value = ValueOf(name) + std::string(random_.Below(60), '.');
  Operation operation = DeleteOperation{key};
  if (random_.Chance(1, 2)) {
    operation =
        ProgramOf(key.db, deletes ? Command{"del", key.bytes} : Command{"set", key.bytes, value});
  } else if (!deletes) {
    operation = PutOperation{.key = key, .context = {}, .bytes = value};
  }
  requests_->Add(std::move(operation), [=](const Span& span, const std::vector<Reply>&) {
    one->history.push_back({span, {}, name});
  });
}

void RegisterClients::AddExpiring(Register* one) {
  const std::string& key = one->key.bytes;
  const auto lasts_ms = static_cast<int64_t>(30 + random_.Below(1500));
  const std::string value = ValueOf(requests_->next_id());
  const std::string ms = std::to_string(lasts_ms);
  Operation operation =
      one->use == Use::kLock
          ? ProgramOf(kMainDb, {"set", key, value, "nx", "get", "px", ms})
          : MakeTransaction(one->key, {{"hset", key, "f", value, "stays", "1"},
                                       {"hpexpire", key, ms, "fields", "1", "f"}});
  requests_->Add(std::move(operation), [=](const Span& span, const std::vector<Reply>& replies) {
    Access access{span, {}, span.id, lasts_ms * 1000};
    if (span.is_done() && one->use == Use::kLock) {
      access.seen = NameIn(replies[0]);
      if (access.seen != Access::kNothing) access.written.reset();
    }
    one->history.push_back(access);
  });
}

void RegisterClients::AddScan() {
  requests_->Add(ScanOperation{.db = kFlushedDb, .count = 1000},
                 [this](const Span& span, const std::vector<Reply>& replies) {
                   if (!span.is_done()) return;
                   const Reply& page = replies[0];
                   size_t known = 0;
                   for (Register& one : registers_) {
                     if (one.key.db != kFlushedDb) continue;
                     if (std::ranges::count(page.elements, one.key.bytes, &Reply::text) > 0) {
                       ++known;
                       one.history.push_back({span, Access::kSomething});
                     } else if (page.integer == 0) {
                       one.history.push_back({span, Access::kNothing});
                     }
                   }
                   if (known != page.elements.size())
                     requests_->Fail(span.Text() + " lists a key too many");
                 });
}

void RegisterClients::AddCount() {
  requests_->Add(CountOperation{kFlushedDb},
                 [this](const Span& span, const std::vector<Reply>& replies) {
                   if (span.is_done())
                     sizes_.push_back({span, false, static_cast<uint64_t>(replies[0].integer)});
                 });
}

void RegisterClients::AddFlush() {
  requests_->Add(FlushOperation{kFlushedDb}, [this](const Span& span, const std::vector<Reply>&) {
    for (Register& one : registers_) {
      if (one.key.db == kFlushedDb) one.history.push_back({span, {}, Access::kNothing});
    }
  });
}

Finding RegisterClients::Check(bool has_right_clocks, const std::vector<int64_t>& offs_us) const {
  std::vector<RegisterCheck> counted;
  for (const Register& one : registers_) {
    RegisterCheck check(one.history, has_right_clocks, offs_us);
    if (const Finding wrong = check.Check()) return one.key.bytes + ": " + *wrong;
    if (one.key.db == kFlushedDb) counted.push_back(std::move(check));
  }
  return CheckSizes(sizes_, counted);
}

}  // namespace cartwheel::sim::strict
