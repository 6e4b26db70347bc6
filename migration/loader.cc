#include "migration/loader.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "base/check.h"
#include "base/hash.h"
#include "base/text.h"
#include "migration/backup_resolvers.h"
#include "migration/search_indexes.h"
#include "migration/unfinished_key.h"

namespace cartwheel {
namespace {

// One call of Next passes over about this much of the file at most.
constexpr uint64_t kMostPassedBytes = 256 << 10;

std::string_view CodeOf(const Reply& error) {
  return std::string_view(error.text).substr(0, error.text.find(' '));
}

bool IsOfKeyInParts(const LoadCommand& command) {
  return command.role >= LoadCommand::Role::kProbe;
}

size_t BytesOf(const LoadCommand& command) {
  size_t bytes = 0;
  for (const std::string& word : command.words) bytes += word.size();
  return bytes;
}

std::unexpected<Status> LoadFailure(const LoadCommand& command, std::string_view why) {
  std::string subject;
  if (command.role == LoadCommand::Role::kSelect) {
    subject = fmt::format("select database {}", command.db);
  } else if (command.role == LoadCommand::Role::kLibrary) {
    const std::string_view code = command.words.back();
    subject = "load the library ";
    AppendQuoted(Shown(code.substr(0, code.find('\n'))), &subject);
  } else if (command.role == LoadCommand::Role::kResolver) {
    subject = "set the resolver of the prefix ";
    AppendQuoted(Shown(command.words[2]), &subject);
  } else if (command.role == LoadCommand::Role::kIndex) {
    subject = AddsAlias(command) ? "add the alias " : "create the search index ";
    AppendQuoted(Shown(command.words[1]), &subject);
  } else if (command.role == LoadCommand::Role::kMarkProbe ||
             command.role == LoadCommand::Role::kSizeProbe) {
    subject = fmt::format("tell by {} whether {} is whole", command.words[0],
                          DescribeKey(command.db, command.words[1]));
  } else {
    subject = "write " + DescribeKey(command.db, command.words[1]);
  }
  return Error(ErrorCode::kInvalid, fmt::format("cannot {}: {}", subject, WithoutControls(why)));
}

}  // namespace

bool IsRingFailure(const Reply& reply) {
  const std::string_view code = CodeOf(reply);
  return reply.is_error() && (code == "NOQUORUM" || code == "BUSY" || code == "LOADING");
}

Loader::Loader(RdbSource source, LoadOptions options, RdbPlace from)
    : source_(source),
      reader_(std::move(source), from, LimitsOf(options)),
      options_(std::move(options)) {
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
    if (auto read = ReadEntry(now_ms); !read) return std::unexpected(std::move(read).error());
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
  if (options_.adjust && !options_.adjust(&entry_)) return {};
  if (entry_.kind == RdbEntry::Kind::kLibrary && !options_.match && !options_.only_db) {
    queued_.push_back({LibraryCommand(&entry_, options_), entry_.place});
  }
  if (IsIndexOfBackup(entry_)) return QueueIndex();
  if (IsResolverOfBackup(entry_)) return QueueResolver();
  if (entry_.kind == RdbEntry::Kind::kForeignIndexes && options_.on_left_index) {
    for (const std::string& name : entry_.indexes) options_.on_left_index(name);
  }
  const bool is_foreign = entry_.kind == RdbEntry::Kind::kForeignKey;
  if (entry_.kind != RdbEntry::Kind::kKey && !is_foreign) return {};
  auto ready = is_foreign || entry_.part.is_first ? BeginKey(now_ms) : PassWrittenPart();
  if (!ready || skips_key_) return ready;
  for (LoadCommand& command : KeyCommands(&entry_, options_, mark_ms_, now_ms)) {
    queued_.push_back({std::move(command), entry_.place});
  }
  return {};
}

Result<void> Loader::QueueIndex() {
  return IndexCommand(entry_).transform([this](LoadCommand command) {
    if (options_.match || options_.only_db.value_or(command.db) != command.db) return;
    queued_.push_back({std::move(command), entry_.place});
  });
}

Result<void> Loader::QueueResolver() {
  return ResolverCommand(entry_, options_).transform([this](LoadCommand command) {
    if (options_.match || options_.only_db.value_or(command.db) != command.db) return;
    queued_.push_back({std::move(command), entry_.place});
  });
}

Result<void> Loader::BeginKey(int64_t now_ms) {
  skips_key_ = true;
  left_at_.reset();
  if (!IsChosen(entry_, options_)) {
    ++counts_.left_out;
    return {};
  }
  if (const auto what = options_.skips_unknown ? WhyUnknown(entry_) : std::nullopt) {
    ++counts_.unknown;
    if (options_.on_unknown) options_.on_unknown(entry_.db, entry_.name, *what);
    return {};
  }
  skips_key_ = has_expired_ = HasExpired(entry_, options_, now_ms);
  if (has_expired_) ++counts_.expired;
  if (entry_.part.is_last || !options_.marks_unfinished) return {};
  // An earlier load may have left a part, which would then never expire.
  if (has_expired_ && !WhyUnknown(entry_)) Queue(LoadCommand::Role::kProbe);
  return ChooseMark();
}

// The last bytes of a file are its checksum, unless its server writes none.
Result<void> Loader::ChooseMark() {
  std::array<char, sizeof(uint64_t)> last{};
  if (source_.size != UINT64_MAX) {
    const auto read = source_.read(source_.size - last.size(), last);
    if (!read) return std::unexpected(read.error());
  }
  const uint64_t of_file = Hash64({last.data(), last.size()}, source_.size);
  mark_ms_ = UnfinishedMark(
      static_cast<uint32_t>(Hash64(entry_.part.dump, of_file + entry_.place.offset)));
  return {};
}

// Each part is written whole or not at all. So an unchanged key ends where a part does.
Result<void> Loader::PassWrittenPart() {
  if (!left_at_) return {};
  ValuePart& part = entry_.part;
  if (part.position == *left_at_) {
    left_at_.reset();
  } else if (part.is_last ? part.end == *left_at_ : part.end <= *left_at_) {
    part.dump.clear();
  } else {
    half_written_.reset();
    return RefuseUnfinished("a client has changed it since");
  }
  return {};
}

std::unexpected<Status> Loader::RefuseUnfinished(std::string_view why) const {
  return Error(ErrorCode::kInvalid,
               fmt::format("an earlier load has written only a part of {}, and {}: rename or "
                           "delete that key, and run this command again",
                           DescribeKey(entry_.db, entry_.name), why));
}

void Loader::Queue(LoadCommand::Role role) {
  queued_.push_back({CommandOfRole(role, entry_), entry_.place});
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
  if (IsRingFailure(reply)) return Retry(std::move(pending), reply.text, now_ms);
  auto judged =
      reply.is_error() ? OnRefusal(pending.command, reply) : OnSuccess(pending.command, reply);
  if (!judged) failed_.push_back(std::move(pending));  // resume_place() must stay before it
  return judged;
}

Result<void> Loader::OnSuccess(const LoadCommand& command, const Reply& reply) {
  switch (command.role) {
    case LoadCommand::Role::kSelect: db_ = command.db; break;
    case LoadCommand::Role::kLibrary: ++counts_.libraries_written; break;
    case LoadCommand::Role::kIndex: counts_.indexes_written += AddsAlias(command) ? 0 : 1; break;
    case LoadCommand::Role::kResolver: ++counts_.resolvers_written; break;
    case LoadCommand::Role::kWholeKey: ++counts_.written; break;
    case LoadCommand::Role::kProbe:
      if (reply.integer != 0) ProbeMark();
      break;
    case LoadCommand::Role::kMarkProbe: return OnExpiryOfKey(reply.integer);
    case LoadCommand::Role::kSizeProbe: left_at_ = static_cast<uint64_t>(reply.integer); break;
    case LoadCommand::Role::kFirstPart: half_written_ = {command.db, command.words[1]}; break;
    case LoadCommand::Role::kPart: break;
    case LoadCommand::Role::kClosing:
      counts_.written += has_expired_ ? 0 : 1;
      half_written_.reset();
      break;
  }
  return {};
}

Result<void> Loader::OnRefusal(const LoadCommand& command, const Reply& error) {
  if (CodeOf(error) == "BUSYKEY" && command.role == LoadCommand::Role::kWholeKey) {
    CountStayed(command.db, command.words[1]);
  } else if (CodeOf(error) == "BUSYKEY" && command.role == LoadCommand::Role::kFirstPart) {
    ProbeMark();
  } else if (command.role == LoadCommand::Role::kLibrary && error.text.starts_with("ERR Library") &&
             error.text.ends_with("already exists")) {
    ++counts_.libraries_stayed;
  } else if (command.role == LoadCommand::Role::kIndex && error.text == "Index already exists") {
    ++counts_.indexes_stayed;
  } else if (command.role == LoadCommand::Role::kIndex && error.text == "Alias already exists") {
    // The ring's own alias stays, as its own index does.
  } else if (command.role == LoadCommand::Role::kResolver && CodeOf(error) == "BUSYKEY") {
    ++counts_.resolvers_stayed;
  } else if (command.role == LoadCommand::Role::kResolver) {
    ++counts_.resolvers_left;
    counts_.resolver_refusal = WithoutControls(error.text.substr(0, 200));
  } else {
    return LoadFailure(command, error.text);
  }
  return {};
}

// The key in parts exists. The reader still stands behind its first part.
void Loader::ProbeMark() {
  half_written_.reset();
  std::erase_if(queued_, [](const Pending& pending) { return IsOfKeyInParts(pending.command); });
  Queue(LoadCommand::Role::kMarkProbe);
}

Result<void> Loader::OnExpiryOfKey(int64_t expires_at_ms) {
  if (has_expired_) {
    if (expires_at_ms == mark_ms_) Queue(LoadCommand::Role::kClosing);
    return {};
  }
  // The file itself has a mark if it is a backup that was taken during a load.
  if (!IsUnfinishedMark(expires_at_ms) || expires_at_ms == entry_.expires_at_ms) {
    CountStayed(entry_.db, entry_.name);
    skips_key_ = true;
    return {};
  }
  if (expires_at_ms != mark_ms_) return RefuseUnfinished("that was of another file or snapshot");
  half_written_ = {entry_.db, entry_.name};
  // If fields expire, or in a filter, the size says nothing. All later parts then go again.
  if (!entry_.part.may_have_deadlines && entry_.part.type != DumpedType::kBloom) {
    Queue(LoadCommand::Role::kSizeProbe);
  }
  return {};
}

void Loader::CountStayed(uint32_t db, std::string_view key) {
  ++counts_.stayed;
  if (options_.on_stayed) options_.on_stayed(db, key);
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
