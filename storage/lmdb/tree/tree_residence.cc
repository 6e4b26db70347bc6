// Tells whether a search in the tree would find all its pages in memory. LMDB has no call for that,
// and its own search would wait for the disk. So this file follows the pages itself, and asks the
// kernel about each one before it looks at it. A wrong answer costs only time.
//
// These are the parts of LMDB's file format that it needs. The format is the same in all of 0.9.
//   table := 40 bytes  root:8                      a value of the main table
//   page  := number:8 2 bytes flags:2 lower:2 2 bytes { offset:2 }*      the offsets end at `lower`
//   node  := number:4 flags:2 key_length:2 key data
// In a branch, the first six bytes of a node are the number of a child, and the first key is empty.
// In a leaf, `number` is the length of the value. A large value begins behind the head of the page
// that `data` names.
#include <absl/cleanup/cleanup.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

#include "storage/lmdb/tree/tree_handles.h"
#include "storage/record.h"

namespace cartwheel {
namespace {

static_assert(MDB_VERSION_MAJOR == 0 && MDB_VERSION_MINOR == 9 && sizeof(size_t) == 8);

constexpr size_t kTableBytes = 48;
constexpr size_t kRootAt = 40;
constexpr size_t kPageFlagsAt = 10;
constexpr size_t kLowerAt = 12;
constexpr size_t kPageHeadBytes = 16;
constexpr size_t kNodeFlagsAt = 4;
constexpr size_t kNodeHeadBytes = 8;
constexpr uint16_t kBranchPage = 1;
constexpr uint16_t kLargeValue = 1;
constexpr uint64_t kNoPage = UINT64_MAX;
constexpr int kMostDepth = 32;

template <typename Number>
Number NumberAt(const char* bytes) {
  Number number = 0;
  std::memcpy(&number, bytes, sizeof(number));
  return number;
}

// Bytes outside any map count as in memory. The read that follows reports the damage.
bool AreInMemory(std::string_view bytes, size_t page_bytes) {
  constexpr size_t kPagesAtOnce = 1024;
  std::array<unsigned char, kPagesAtOnce> states;  // NOLINT: mincore fills them
  const char* const end = bytes.data() + bytes.size();
  const char* page = bytes.data() - reinterpret_cast<uintptr_t>(bytes.data()) % page_bytes;
  for (; page < end; page += kPagesAtOnce * page_bytes) {
    const size_t pages = std::min(kPagesAtOnce, (end - page + page_bytes - 1) / page_bytes);
    if (mincore(const_cast<char*>(page), pages * page_bytes, states.data()) != 0) return true;
    const auto is_absent = [](unsigned char state) { return (state & 1U) == 0; };
    if (std::any_of(states.begin(), states.begin() + pages, is_absent)) return false;
  }
  return true;
}

// Use it under a PageGuard: a damaged page may lead anywhere.
class PageSearch {
 public:
  // `table` is the table's description, where it lies in the map.
  // All keys of the table are as long as `key`. The first `name_bytes` name the wanted row.
  PageSearch(const char* table, size_t page_bytes, std::string_view key, size_t name_bytes)
      : key_(key),
        name_bytes_(name_bytes),
        page_bytes_(page_bytes),
        root_(NumberAt<uint64_t>(table + kRootAt)) {
    const char* const page = PageOf(table);
    map_ = page - NumberAt<uint64_t>(page) * page_bytes_;
  }

  bool FindsAllInMemory(Reach reach) const {
    uint64_t number = root_;
    for (int depth = 0; depth < kMostDepth && number != kNoPage; ++depth) {
      const char* const page = map_ + number * page_bytes_;
      if (!IsInMemory({page, 1})) return false;
      const char* const node = LastNodeUpTo(page);
      if ((NumberAt<uint16_t>(page + kPageFlagsAt) & kBranchPage) == 0) {
        return Compare(node) != 0 || HasValueInMemory(node, reach);
      }
      number = NumberAt<uint32_t>(node) | uint64_t{NumberAt<uint16_t>(node + kNodeFlagsAt)} << 32;
    }
    return true;
  }

 private:
  int Compare(const char* node) const {
    return std::memcmp(node + kNodeHeadBytes, key_.data(), name_bytes_);
  }
  // The first node, if all are behind the key.
  const char* LastNodeUpTo(const char* page) const {
    const auto node = [page](size_t index) {
      return page + NumberAt<uint16_t>(page + kPageHeadBytes + index * sizeof(uint16_t));
    };
    size_t from = 1;
    size_t to = (NumberAt<uint16_t>(page + kLowerAt) - kPageHeadBytes) / sizeof(uint16_t);
    while (from < to) {
      const size_t middle = from + (to - from) / 2;
      if (Compare(node(middle)) <= 0) {
        from = middle + 1;
      } else {
        to = middle;
      }
    }
    return node(from - 1);
  }

  const char* PageOf(const char* byte) const {
    return byte - reinterpret_cast<uintptr_t>(byte) % page_bytes_;
  }

  bool HasValueInMemory(const char* node, Reach reach) const {
    if ((NumberAt<uint16_t>(node + kNodeFlagsAt) & kLargeValue) == 0) return true;
    const auto number = NumberAt<uint64_t>(node + kNodeHeadBytes + key_.size());
    const std::string_view image(map_ + number * page_bytes_ + kPageHeadBytes,
                                 NumberAt<uint32_t>(node));
    if (image.size() <= page_bytes_) return IsInMemory(image);
    return IsInMemory(image.substr(0, 1)) && IsInMemory(PartWithin(image, reach));
  }

  bool IsInMemory(std::string_view bytes) const { return AreInMemory(bytes, page_bytes_); }

  std::string_view key_;
  size_t name_bytes_;
  size_t page_bytes_;
  uint64_t root_;
  const char* map_ = nullptr;
};

}  // namespace

std::string_view PartWithin(std::string_view image, Reach reach) {
  if (reach == Reach::kAll && image.size() <= DiskReads::kLargeValueBytes) return image;
  // Most readers of a compressed record must expand it.
  if (!HasOutline(image) || IsCompressed(image)) return image;
  const auto record = ParseRecord(image);
  if (record && record->CountPieces() > 0) image.remove_suffix(record->object.size());
  return image;
}

bool Tree::IsRowInMemory(const char* table, std::string_view key, size_t name_bytes, Reach reach) {
  constexpr MDB_dbi kMainTable = 1;  // LMDB's own: name -> table
  if (handles_->page_bytes == 0 || !BeginRead()) return true;
  MDB_val name = ValueOf(table);
  bool is_there = true;
  (void)PageGuard::Run([&] {
    MDB_val found = {};
    if (mdb_get(handles_->read, kMainTable, &name, &found) != 0) return;
    if (found.mv_size != kTableBytes) return;
    const PageSearch search(ViewOf(found).data(), handles_->page_bytes, key, name_bytes);
    is_there = search.FindsAllInMemory(reach);
  });
  return is_there;
}

bool Tree::IsInPageCache(const Position& position, Reach reach) {
  const PositionKey key(position);
  return IsRowInMemory(IsHint(position) ? "hints" : "data", key.view(), kPositionBytes, reach);
}

bool Tree::IsPageCold(const Position& position, uint64_t page) {
  const PageTable::Key key = PageTable::KeyOf(position, page, 0);
  const auto finds = [&](size_t name_bytes) {
    return IsRowInMemory(PageTable::kName, {key.data(), key.size()}, name_bytes, Reach::kAll);
  };
  // LMDB seeks the whole key, whose checksum is 0. If the row is the first of its leaf, that search
  // passes through the leaf before it.
  return !finds(PageTable::kNameBytes) || !finds(key.size());
}

// It opens and maps the file once more: LMDB hides its map, and needs its descriptor's offset.
bool Tree::IsAllInMemory(uint64_t most_bytes) const {
  const int file = open(handles_->path.c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) return false;
  const absl::Cleanup closes = [file] { close(file); };
  const auto bytes = static_cast<size_t>(lseek(file, 0, SEEK_END));
  if (bytes > most_bytes) return false;
  void* const map = mmap(nullptr, bytes, PROT_READ, MAP_SHARED, file, 0);
  if (map == MAP_FAILED) return false;
  const absl::Cleanup unmaps = [=] { munmap(map, bytes); };
  const std::string_view all(static_cast<const char*>(map), bytes);
  // A page that one transaction both took and freed leaves a hole.
  for (off_t first = 0, end = 0; first >= 0 && std::cmp_less(first, bytes);
       first = lseek(file, end, SEEK_DATA)) {
    end = lseek(file, first, SEEK_HOLE);
    if (end <= first || !AreInMemory(all.substr(first, end - first), getpagesize())) return false;
  }
  return true;
}

size_t SearchablePageBytes(MDB_env* env) {
  MDB_stat stat = {};
  mdb_env_stat(env, &stat);
  return int64_t{stat.ms_psize} == sysconf(_SC_PAGESIZE) ? stat.ms_psize : 0;
}

}  // namespace cartwheel
