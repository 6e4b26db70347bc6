// PageTable: the tree's pages of large collections (storage/collection/page_cache.h).
//
//   pages: position:18 bytes number:8 bytes, big-endian checksum:fixed32 -> the page, perhaps
//          compressed (storage/lmdb/tree/tree_compression.h)
//   loose: position:18 bytes -> nothing
//   meta:  "next_page" -> fixed64
//
// A full block fills one page of LMDB exactly, so the checksum stands in the key. It is the low
// half of XXH3 of the plain page, seeded with the number.
//
// A checkpoint writes all new pages first, and then the records that name them. The transaction of
// a record deletes its dead pages. A position is *loose* while it may have pages outside its
// record's file: those of a replaced collection, or of a checkpoint that a crash has ended. A sweep
// deletes them later, so no write waits for that.
//
// Functions return 0 or LMDB's error. Call them under a PageGuard.
#pragma once

#include <lmdb.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "storage/collection/page_cache.h"
#include "storage/position.h"

namespace cartwheel {

class PageTable {
 public:
  static constexpr const char* kName = "pages";
  static constexpr const char* kLooseName = "loose";
  static constexpr size_t kNameBytes = kPositionBytes + sizeof(uint64_t);
  using Key = std::array<char, kNameBytes + sizeof(uint32_t)>;
  static Key KeyOf(const Position& position, uint64_t number, uint32_t checksum);

  // Walks the pages of one position, in the order of their numbers.
  class Cursor {
   public:
    Cursor(MDB_cursor* cursor, const Position& position) : cursor_(cursor), position_(position) {}
    // These return MDB_NOTFOUND behind the position's last page.
    int Seek(uint64_t number);
    int Next() { return Move(MDB_NEXT, {}); }
    std::string_view key() const { return key_; }
    uint64_t number() const { return number_; }
    std::string_view stored() const { return bytes_; }
    // The plain page, which may lie in `room`. Nothing if it is damaged.
    std::optional<std::string_view> Read(std::string* room) const;

   private:
    int Move(MDB_cursor_op move, MDB_val key);

    MDB_cursor* const cursor_;
    const Position position_;
    uint64_t number_ = 0;
    std::string_view key_;
    std::string_view bytes_;
  };

  int Open(MDB_txn* txn, MDB_dbi meta, uint64_t* next_page, bool* has_loose);
  MDB_dbi pages() const { return pages_; }
  MDB_dbi loose() const { return loose_; }

  // Has the disk begin to read what Put will need.
  int ReadAhead(MDB_txn* txn, const Position& position, const PageChanges::Page& page) const;
  int Put(MDB_txn* txn, const Position& position, const PageChanges::Page& page,
          bool compresses) const;
  int PutNextPage(MDB_txn* txn, uint64_t next_page) const;
  int SetLoose(MDB_txn* txn, const Position& position, bool is_loose) const;
  // Deletes the pages in [first, end), and counts *budget down. Stops if that reaches 0.
  int Erase(MDB_txn* txn, const Position& position, uint64_t first, uint64_t end,
            size_t* budget) const;
  // The record `old` gives way. `changes` is nullptr if the next one is not paged.
  int Replace(MDB_txn* txn, const Position& position, std::string_view old,
              const PageChanges* changes) const;

 private:
  // Calls use(const Cursor&), unless the base is missing.
  template <typename Use>
  int WithBase(MDB_txn* txn, const Position& position, const Additions& additions,
               const Use& use) const;

  MDB_dbi pages_ = 0;
  MDB_dbi loose_ = 0;
  MDB_dbi meta_ = 0;
};

}  // namespace cartwheel
