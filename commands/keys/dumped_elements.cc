#include "commands/keys/dumped_elements.h"

#include <string>
#include <vector>

#include "commands/collections/listed_order.h"
#include "commands/streams/stream_dumps.h"

namespace cartwheel {

DumpedElements::DumpedElements(const ProgramSettings& settings, Collection* elements,
                               RdbFamily family, SpendWork spend)
    : settings_(settings), elements_(elements), spend_(spend) {
  if (const int64_t first_ms = elements->FirstDeadline()) expiring_.emplace(family, first_ms);
}

uint8_t DumpedElements::type() const {
  if (expiring_) return expiring_->type();
  switch (elements_->kind()) {
    case ElementKind::kHash: return kDumpedHash;
    case ElementKind::kSet: return kDumpedSet;
    case ElementKind::kList: return kDumpedList;
    case ElementKind::kStream: return kDumpedStream;
    default: return kDumpedSortedSet;
  }
}

void DumpedElements::Write(DumpWriter* out) const {
  if (elements_->kind() == ElementKind::kStream) return WriteStreamOf(elements_, spend_, out);
  expiring_ ? expiring_->Head(elements_->Count(), out) : out->Count(elements_->Count());
  if (elements_->kind() == ElementKind::kHash) {
    std::vector<Collection::Cursor> listed = ListCompact(settings_, nullptr, *elements_);
    for (Collection::Cursor& at : listed) WriteElement(at, out);
    if (!listed.empty()) return;
  }
  for (auto at = elements_->First(); !at.AtEnd(); at.Next()) WriteElement(at, out);
}

void DumpedElements::WriteElement(Collection::Cursor& at, DumpWriter* out) const {
  if (expiring_) {
    const std::string name(at.name());  // the next call of the cursor may end the view
    const int64_t deadline_ms = at.deadline_ms();
    const DumpedElement field{.name = name, .value = at.value(), .expires_at_ms = deadline_ms};
    expiring_->Field(field, out);
    return spend_(WorkToDump(name.size() + field.value.size()));
  }
  const ElementKind kind = elements_->kind();
  size_t bytes = 0;
  const auto write = [&](std::string_view text) {
    bytes += text.size();
    out->String(text);
  };
  if (kind != ElementKind::kList) write(at.name());
  if (kind == ElementKind::kList || kind == ElementKind::kHash) write(at.value());
  if (kind == ElementKind::kSortedSet) out->Score(at.score());
  spend_(WorkToDump(bytes));
}

}  // namespace cartwheel
