#include "values/rdb/dumped_value.h"

#include <optional>
#include <utility>

#include "base/check.h"
#include "values/rdb/compact_hash.h"
#include "values/rdb/dump_reader.h"
#include "values/rdb/foreign_data.h"

namespace cartwheel {
namespace {

// The least bytes that a stored element takes, besides its name and its value.
constexpr uint64_t kElementBytes = 16;
// Restoring this many bytes of a stream costs as much work as one element.
constexpr uint64_t kStreamElementBytes = 64;

std::unexpected<Status> TooLarge() {
  return Error(ErrorCode::kTooMany, "the dumped value is too large");
}
std::unexpected<Status> BadFormat() { return Error(ErrorCode::kInvalid, "no value of ours"); }

// A dump has no templates.
Result<void> WalkCompact(uint8_t type, uint64_t most_bytes, DumpReader* in, VisitElement visit) {
  const HashTemplates none;
  for (CompactHash hash(type, most_bytes); !hash.done();) {
    if (hash.WalkItem(none, in, visit)) continue;
    const std::optional<Status>& failure = hash.failure();
    return failure && failure->code == ErrorCode::kTooMany ? TooLarge() : BadFormat();
  }
  return {};
}

Result<void> Walk(const StoredForm& form, uint64_t most_bytes, DumpReader* in, VisitElement visit) {
  if (form.item == StoredForm::Item::kCompact) {
    return WalkCompact(form.stored, most_bytes, in, visit);
  }
  const ItemsHead head = ReadItemsHead(form, in);
  for (uint64_t left = head.items; left > 0; --left) {
    if (!WalkItem(form, head, in, visit)) return BadFormat();
  }
  return {};
}

}  // namespace

Result<DumpedValue> DumpedValue::Read(std::string_view dump, uint64_t most_bytes,
                                      WorkMeter* meter) {
  if (!IsWholeDump(dump, meter))
    return Error(ErrorCode::kCorrupt, "damaged, or of another version");
  DumpedValue value;
  value.bytes_ = ValueOfDump(dump);
  DumpReader in(value.bytes_, most_bytes);
  const uint8_t stored = in.Byte();
  if (stored == kDumpedModule) {
    auto read = ReadModuleValue(&in, most_bytes, meter);
    if (in.met_too_long()) return TooLarge();
    if (!read || (read->foreign.empty() && !in.done())) return BadFormat();
    value.form_.type = read->type;
    value.module_ = *std::move(read);
    return value;
  }
  const auto form = FormOf(FamilyOfVersion(VersionOfDump(dump)), stored);
  if (!form && IsOfLaterVersion(dump)) return Error(ErrorCode::kCorrupt, "of a later type");
  if (!in.ok() || !form) return BadFormat();
  value.form_ = *form;
  value.most_bytes_ = most_bytes;

  uint64_t bytes = 0;
  bool is_sound = true;
  if (form->type == Type::kString) {
    const std::string_view text = in.String(&value.text_);
    if (text.data() != value.text_.data()) AppendMetered(meter, text, &value.text_);
    bytes = text.size();
  } else if (form->type == Type::kStream) {
    auto stream = ReadStream(form->stored, most_bytes, &in);
    is_sound = stream.has_value();
    if (is_sound) value.stream_ = *std::move(stream);
    bytes = RestoredBytes(value.stream_);
    value.elements_ = bytes / kStreamElementBytes;
  } else {
    SeenNames names;
    const auto walked = Walk(*form, most_bytes, &in, [&](const Element& element) {
      bytes += kElementBytes + element.name.size() + element.value.size();
      ++value.elements_;
      const int64_t deadline = element.expires_at_ms;
      if (deadline != 0 && (value.earliest_ms_ == 0 || deadline < value.earliest_ms_)) {
        value.earliest_ms_ = deadline;
      }
      Spend(meter, kReadElementWork);
      return bytes <= most_bytes && (form->type == Type::kList || names.Add(element.name));
    });
    if (!walked && walked.error().code == ErrorCode::kTooMany) return TooLarge();
    is_sound = walked && value.elements_ > 0;
  }
  if (bytes > most_bytes || in.met_too_long()) return TooLarge();
  if (!is_sound || !in.done()) return BadFormat();
  return value;
}

void DumpedValue::ForEach(const std::function<void(const Element&)>& visit) const {
  DumpReader in(bytes_.substr(1), most_bytes_);
  const auto walked = Walk(form_, most_bytes_, &in, [&visit](const Element& element) {
    visit(element);
    return true;
  });
  CHECK(walked.has_value());
}

}  // namespace cartwheel
