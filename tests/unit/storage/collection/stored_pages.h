// StoredPages: a disk for the pages of one collection. A page stays cold until somebody reads it
// ahead.
#pragma once

#include <gtest/gtest.h>

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "storage/collection/page_cache.h"

namespace cartwheel {

class StoredPages final : public PageSource, public DiskReads {
 public:
  void Store(const PageChanges& changes) {
    for (const PageChanges::Page& page : changes.pages) {
      const Additions* const additions = page.additions.get();
      made_ += additions != nullptr ? 1 : 0;
      pages_[page.number] = additions != nullptr
                                ? additions->AppliedTo(pages_.at(additions->base_page))
                                : std::string(page.bytes());
    }
    for (const uint64_t page : changes.dead) EXPECT_EQ(pages_.erase(page), 1U);
  }
  size_t size() const { return pages_.size(); }
  uint64_t reads() const { return reads_; }
  uint64_t waits() const { return waits_; }
  // The pages that it has made of additions.
  uint64_t made() const { return made_; }

 private:
  std::optional<std::string_view> ReadPage(const Position& /*position*/, uint64_t page) override {
    ++reads_;
    const auto found = pages_.find(page);
    if (found == pages_.end()) return std::nullopt;
    return found->second;
  }
  bool IsPageCold(const Position& /*position*/, uint64_t page) override {
    return !warm_.contains(page);
  }
  uint64_t ReadAhead(std::vector<Stretch>&& stretches, ReadFor /*purpose*/) override {
    for (const Stretch& stretch : stretches) warm_.insert(stretch.page);
    return ++waits_;
  }
  bool HasRead(uint64_t /*ticket*/) override { return true; }
  DiskReads& disk() override { return *this; }

  bool CheckPages(const Position& /*position*/, uint64_t* /*page*/, uint64_t /*end*/) override {
    return false;
  }
  void NoteFile(const Position& /*position*/, uint64_t /*first*/, bool /*is_in_use*/) override {}
  bool MayBeCold() const override { return true; }
  bool IsCold(const Position& /*position*/, Reach /*reach*/) override { return true; }
  bool Fetch(std::string_view /*bytes*/) const override { return true; }
  bool Prepare(const Position& /*position*/) override { return true; }

  std::map<uint64_t, std::string> pages_;
  std::set<uint64_t> warm_;
  uint64_t reads_ = 0;
  uint64_t waits_ = 0;
  uint64_t made_ = 0;
};

}  // namespace cartwheel
