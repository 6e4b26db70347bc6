#include "moving/loader.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/text.h"

namespace cartwheel {
namespace {

// One call of Next passes over about this much of the file at most.
constexpr uint64_t kMostPassedBytes = 256 << 10;

std::string_view CodeOf(const Reply& error) {
  return std::string_view(error.text).substr(0, error.text.find(' '));
}

bool MayPass(const Reply& error) {
  const std::string_view code = CodeOf(error);
  return code == "NOQUORUM" || code == "BUSY" || code == "LOADING";
}

bool IsOfKeyInParts(const LoadCommand& command) {
  return command.role >= LoadCommand::Role::kProbe;
}

size_t BytesOf(const LoadCommand& command) {
  size_t bytes = 0;
  for (const std::string& word : command.words) bytes += word.size();
  return bytes;
}

tl::unexpected<Status> LoadFailure(const LoadCommand& command, std::string_view why) {
  std::string subject;
  if (command.role == LoadCommand::Role::kSelect) {
    subject = fmt::format("select database {}", command.db);
  } else if (command.role == LoadCommand::Role::kLibrary) {
    const std::string_view code = command.words.back();
    subject = "load the library ";
    AppendQuoted(Shown(code.substr(0, code.find('\n'))), &subject);
  } else {
    subject = "write " + DescribeKey(command.db, command.words[1]);
  }
  return Error(ErrorCode::kInvalid, fmt::format("cannot {}: {}", subject, WithoutControls(why)));
}

}  // namespace

Loader::Loader(RdbSource source, LoadOptions options, RdbPlace from)
    : reader_(std::move(source), from, options.limits), options_(std::move(options)) {
  entry_.place = from;
}

bool Loader::pauses(int64_t now_ms) const {
  return !failed_.empty() && now_ms >= failed_at_ms_ && now_ms - failed_at_ms_ < kPauseMs;
}

// After a SELECT that failed, later commands would write to the wrong database.
bool Loader::MustWait() const {
  if (sent_.empty()) return false;
  const LoadCommand& last = sent_.back().command;
  return last.role == LoadCommand::Role::kSelect || IsOfKeyInParts(last) ||
         sent_.size() >= options_.most_commands || sent_bytes_ >= options_.most_bytes;
}

Result<std::span<const std::string_view>> Loader::Next(int64_t now_ms) {
  words_.clear();
  if (MustWait() || pauses(now_ms)) return words_;
  for (; !failed_.empty(); failed_.pop_back()) queued_.push_front(std::move(failed_.back()));
  for (const uint64_t begin = offset(); queued_.empty();) {
    if (ended_ || offset() - begin > kMostPassedBytes) return words_;
    if (auto read = ReadEntry(now_ms); !read) return tl::unexpected(std::move(read).error());
  }
  Pending& next = queued_.front();
  const LoadCommand::Role role = next.command.role;
  if (role == LoadCommand::Role::kLibrary || role == LoadCommand::Role::kSelect ||
      db_ == next.command.db) {
    Send(std::move(next));
    queued_.pop_front();
  } else {
    const uint32_t db = next.command.db;
    Send({{LoadCommand::Role::kSelect, db, {"SELECT", std::to_string(db)}}, next.place});
  }
  return words_;
}

Result<void> Loader::ReadEntry(int64_t now_ms) {
  if (auto read = reader_.Next(&entry_); !read) return read;
  ended_ = entry_.kind == RdbEntry::Kind::kEnd;
  if (entry_.kind == RdbEntry::Kind::kLibrary && !options_.match && !options_.only_db) {
    queued_.push_back({LibraryCommand(&entry_, options_), entry_.place});
  }
  if (entry_.kind != RdbEntry::Kind::kKey) return {};
  if (entry_.part.is_first) {
    const bool is_chosen = IsChosen(entry_, options_);
    skips_key_ = !is_chosen || HasExpired(entry_, options_, now_ms);
    if (skips_key_) ++(is_chosen ? counts_.expired : counts_.left_out);
  }
  if (skips_key_) return {};
  for (LoadCommand& command : KeyCommands(&entry_, options_, now_ms)) {
    queued_.push_back({std::move(command), entry_.place});
  }
  return {};
}

void Loader::Send(Pending pending) {
  const LoadCommand& command = sent_.emplace_back(std::move(pending)).command;
  if (command.role == LoadCommand::Role::kSelect) db_.reset();
  sent_bytes_ += BytesOf(command);
  words_.assign(command.words.begin(), command.words.end());
}

Result<void> Loader::OnReply(const Reply& reply, int64_t now_ms) {
  CHECK(!sent_.empty());
  Pending pending = std::move(sent_.front());
  sent_.pop_front();
  sent_bytes_ -= BytesOf(pending.command);
  if (reply.is_error() && MayPass(reply)) return Retry(std::move(pending), reply.text, now_ms);
  auto judged = reply.is_error() ? OnRefusal(pending.command, reply) : Result<void>();
  if (!reply.is_error()) OnSuccess(pending.command, reply);
  if (!judged) failed_.push_back(std::move(pending));  // resume_place() must stay before it
  return judged;
}

void Loader::OnSuccess(const LoadCommand& command, const Reply& reply) {
  switch (command.role) {
    case LoadCommand::Role::kSelect: db_ = command.db; break;
    case LoadCommand::Role::kLibrary: ++counts_.libraries_written; break;
    case LoadCommand::Role::kWholeKey: ++counts_.written; break;
    case LoadCommand::Role::kProbe:
      if (reply.integer != 0) LeaveKey();
      break;
    case LoadCommand::Role::kFirstPart: half_written_ = {command.db, command.words[1]}; break;
    case LoadCommand::Role::kPart: break;
    case LoadCommand::Role::kClosing:
      ++counts_.written;
      half_written_.reset();
      break;
  }
}

Result<void> Loader::OnRefusal(const LoadCommand& command, const Reply& error) {
  if (CodeOf(error) == "BUSYKEY" && command.role == LoadCommand::Role::kWholeKey) {
    ++counts_.stayed;
  } else if (CodeOf(error) == "BUSYKEY" && command.role == LoadCommand::Role::kFirstPart) {
    LeaveKey();
  } else if (command.role == LoadCommand::Role::kLibrary && error.text.starts_with("ERR Library") &&
             error.text.ends_with("already exists")) {
    ++counts_.libraries_stayed;
  } else {
    return LoadFailure(command, error.text);
  }
  return {};
}

// The key in parts exists. The reader still stands behind its first part.
void Loader::LeaveKey() {
  ++counts_.stayed;
  skips_key_ = true;
  half_written_.reset();
  std::erase_if(queued_, [](const Pending& pending) { return IsOfKeyInParts(pending.command); });
}

Result<void> Loader::Retry(Pending pending, std::string_view why, int64_t now_ms) {
  const int64_t since_ms = pending.failing_since_ms.value_or(now_ms);
  pending.failing_since_ms = since_ms;
  LoadCommand& command = failed_.emplace_back(std::move(pending)).command;
  failed_at_ms_ = now_ms;
  if (command.role == LoadCommand::Role::kFirstPart) {
    half_written_ = {command.db, command.words[1]};
    // The probe found no key. So a key that exists now is the work of the failed attempt.
    if (command.words.back() != "REPLACE") command.words.emplace_back("REPLACE");
  }
  if (now_ms - since_ms > options_.patience_ms) {
    return LoadFailure(command,
                       fmt::format("{} (tried for {} s)", why, (now_ms - since_ms) / 1000));
  }
  ++counts_.retries;
  return {};
}

Result<void> Loader::OnDisconnect(int64_t now_ms) {
  db_.reset();
  sent_bytes_ = 0;
  Result<void> all;
  for (Pending& pending : std::exchange(sent_, {})) {
    auto retried = Retry(std::move(pending), "the connection was lost", now_ms);
    if (all) all = std::move(retried);
  }
  return all;
}

RdbPlace Loader::resume_place() const {
  RdbPlace place = entry_.place;
  for (const auto* commands : {&queued_, &sent_, &failed_}) {
    for (const Pending& pending : *commands) {
      if (pending.place.offset < place.offset) place = pending.place;
    }
  }
  return place;
}

}  // namespace cartwheel
