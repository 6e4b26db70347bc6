#include "cluster/programs/votes/renewed_writes.h"

#include <optional>

#include "cluster/messages/written.h"
#include "storage/cell.h"
#include "storage/renewal.h"

namespace cartwheel {
namespace {

// A short request must not make a voter allocate much.
constexpr size_t kMostRestoredBytes = 4 << 20;

// A plain write reaches its replicas on other links, and the third one late. A copy, such as that
// of an EXPIRE, has gone ahead on the home's own links.
bool MayBeUnderWay(std::string_view parent, const Now& now) {
  constexpr int64_t kSpreadsWithinMs = 20;
  Cell cell;
  return cell.Skim(parent) && !cell.has_level2_form() &&
         HybridClock::ToWall(cell.hybrid_time()) > now.wall_ms - kSpreadsWithinMs;
}

std::optional<Renewal> RenewalOf(NodeContext* context, const Now& now, const Written& write) {
  if (write.encoded.size() <= kLeastRenewedBytes || RenewableValue(write.encoded).empty())
    return std::nullopt;
  // The round has just read the record, so it is in memory.
  const KeyRef key = context->Locate(write.key.db, write.key.bytes);
  std::string_view parent;
  const Result<VersionHead> head = context->replica.SmallHead(key, &parent);
  if (!head || MayBeUnderWay(parent, now)) return std::nullopt;
  return Renewal::Of(write.encoded, head->hash, parent);
}

bool AppendRestored(NodeContext* context, const Written& write, std::string* out) {
  const std::optional<Renewal> renewal = Renewal::Decode(write.encoded);
  std::string_view parent;
  const Result<VersionHead> head =
      context->replica.SmallHead(context->Locate(write.key.db, write.key.bytes), &parent);
  const size_t begin = out->size();
  Cell cell;
  return renewal && head && renewal->Restore(head->hash, parent, out) &&
         cell.ReadChecked(std::string_view(*out).substr(begin));
}

}  // namespace

void ShortenWrites(NodeContext* context, const Now& now, std::string_view writes,
                   std::string* out) {
  if (writes.size() <= kLeastRenewedBytes || writes.size() > kMostRestoredBytes) return;
  const char* rest = writes.data();  // `out` has all writes before it
  ForEachWritten(writes, [&](const Written& write) {
    const std::optional<Renewal> renewal = RenewalOf(context, now, write);
    if (!renewal) return;
    out->append(rest, write.whole.data());
    rest = write.whole.data() + write.whole.size();
    AppendWrittenBy(write.key, out, [&](std::string* to) { renewal->Encode(to); });
  });
  if (!out->empty()) out->append(rest, writes.data() + writes.size());
}

bool RestoreWrites(NodeContext* context, std::string_view writes, std::string* out) {
  out->clear();
  bool is_whole = true;
  ForEachWritten(writes, [&](const Written& write) {
    if (!is_whole) return;
    if (IsRenewal(write.encoded)) {
      AppendWrittenBy(write.key, out,
                      [&](std::string* to) { is_whole = AppendRestored(context, write, to); });
    } else {
      out->append(write.whole);
    }
    is_whole = is_whole && out->size() <= kMostRestoredBytes;
  });
  return is_whole;
}

}  // namespace cartwheel
