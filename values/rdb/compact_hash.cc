#include "values/rdb/compact_hash.h"

#include <fmt/format.h>

#include <string_view>
#include <utility>

#include "base/decimal.h"
#include "values/rdb/packed_readers.h"

namespace cartwheel {
namespace {

constexpr uint8_t kPackedWithNames = 29;
constexpr uint8_t kPackedWithId = 30;
constexpr uint8_t kPlainWithId = 32;
constexpr uint64_t kPackedNames = 0;
constexpr uint64_t kPlainNames = 1;
// What a name or a template takes in memory, besides its bytes.
constexpr uint64_t kHeldNameBytes = 128;

// Gathers the names of one hash. Its functions return whether those are valid, and fit.
class NameGatherer {
 public:
  explicit NameGatherer(uint64_t most_bytes) : most_bytes_(most_bytes) {}

  bool ReadPlain(DumpReader* in) {
    std::string room;
    for (uint64_t left = in->Count(); left > 0; --left) {
      const std::string_view name = in->String(&room);
      if (!in->ok() || !Add(name)) return false;
    }
    return !names_.empty();
  }
  bool ReadPacked(DumpReader* in) {
    std::string packed_room;
    std::string room;
    ListpackReader entries(in->String(&packed_room));
    while (const auto name = entries.Next(&room)) {
      if (!Add(*name)) return false;
    }
    return entries.done() && !names_.empty();
  }

  uint64_t bytes() const { return bytes_; }
  bool is_too_large() const { return bytes_ > most_bytes_; }
  HashNames Take() { return std::make_shared<const std::vector<std::string>>(std::move(names_)); }

 private:
  bool Add(std::string_view name) {
    bytes_ += kHeldNameBytes + name.size();
    if (is_too_large() || !seen_.Add(name)) return false;
    names_.emplace_back(name);
    return true;
  }

  uint64_t most_bytes_;
  uint64_t bytes_ = kHeldNameBytes;
  std::vector<std::string> names_;
  SeenNames seen_;
};

Status TooManyNames(uint64_t most_bytes) {
  return {ErrorCode::kTooMany,
          fmt::format("the names of compact hashes take over {} bytes", most_bytes)};
}

}  // namespace

Result<void> HashTemplates::Read(RdbInput* input, uint64_t most_bytes) {
  uint64_t id = 0;
  NameGatherer names(most_bytes);
  const auto taken = input->Take([&](DumpReader* in) {
    id = in->Count();
    names = NameGatherer(most_bytes - bytes_);
    return names.ReadPlain(in);
  });
  if (!taken) {
    return std::unexpected(names.is_too_large() ? TooManyNames(most_bytes) : taken.error());
  }
  // A reader that resumes may meet a template again.
  if (names_.insert_or_assign(id, names.Take()).second) bytes_ += names.bytes();
  return {};
}

HashNames HashTemplates::Find(uint64_t id) const {
  const auto found = names_.find(id);
  return found != names_.end() ? found->second : nullptr;
}

bool CompactHash::WalkItem(const HashTemplates& templates, DumpReader* in, VisitElement visit) {
  if (names_ == nullptr && type_ == kPlainWithId) {
    const uint64_t id = in->Count();
    return in->ok() && UseTemplate(templates, id);
  }
  if (names_ == nullptr && type_ != kPackedWithId) return ReadOwnNames(in);
  if (type_ == kPackedWithNames || type_ == kPackedWithId)
    return WalkListpack(templates, in, visit);
  std::string room;
  const std::string_view value = in->String(&room);
  return in->ok() && visit({(*names_)[next_++], value});
}

bool CompactHash::ReadOwnNames(DumpReader* in) {
  NameGatherer names(most_bytes_);
  const uint64_t form = in->Count();
  if (form == kPackedNames ? names.ReadPacked(in) : form == kPlainNames && names.ReadPlain(in)) {
    names_ = names.Take();
  } else if (names.is_too_large()) {
    failure_ = TooManyNames(most_bytes_);
  }
  return names_ != nullptr;
}

bool CompactHash::UseTemplate(const HashTemplates& templates, uint64_t id) {
  names_ = templates.Find(id);
  if (names_ != nullptr) return true;
  failure_ = Status{ErrorCode::kCorrupt, fmt::format("the hash's template {} is missing", id)};
  return false;
}

bool CompactHash::WalkListpack(const HashTemplates& templates, DumpReader* in, VisitElement visit) {
  std::string packed_room;
  std::string room;
  ListpackReader entries(in->String(&packed_room));
  const auto id = ParseUnsigned(entries.Next(&room).value_or(""));
  if (!in->ok() || !id || (type_ == kPackedWithId && !UseTemplate(templates, *id))) return false;
  while (const auto value = entries.Next(&room)) {
    if (done() || !visit({(*names_)[next_++], *value})) return false;
  }
  return entries.done() && done();
}

}  // namespace cartwheel
