#include "commands/keys/dumped_elements.h"

#include <vector>

#include "commands/collections/listed_order.h"
#include "commands/streams/stream_dumps.h"

namespace cartwheel {

uint8_t DumpedElements::type() const {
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
  out->Count(elements_->Count());
  if (elements_->kind() == ElementKind::kHash) {
    std::vector<Collection::Cursor> listed = ListCompact(settings_, nullptr, *elements_);
    for (Collection::Cursor& at : listed) WriteElement(at, out);
    if (!listed.empty()) return;
  }
  for (auto at = elements_->First(); !at.AtEnd(); at.Next()) WriteElement(at, out);
}

void DumpedElements::WriteElement(Collection::Cursor& at, DumpWriter* out) const {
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
