#include "tests/simulation/world/sim_pages.h"

#include "base/check.h"
#include "storage/record.h"

namespace cartwheel::sim {

std::optional<std::string_view> SimPages::ReadPage(const Position& position, uint64_t page) {
  const auto& pages = pages_[position];
  CHECK(pages.contains(page));
  return pages.at(page);
}

std::optional<OpenRecord> SimPages::Reopen(const Position& position) {
  const auto head = heads_.find(position);
  if (head == heads_.end()) return std::nullopt;
  auto record = OpenPaged(cache_, position, head->second);
  CHECK(record.has_value());
  return record;
}

void SimPages::EndTurn(Open* open) {
  if (!random_.Chance(1, 8)) return;
  frozen_.empty() ? BeginCheckpoint(open) : EndCheckpoint(*open);
  cache_->set_tight(random_.Chance(1, 2));
  if (cache_->is_tight()) cache_->Trim(0);
  std::erase_if(*open, [this](const auto& entry) {
    return heads_.contains(entry.first) && random_.Chance(1, 8) &&
           entry.second.object.elements->DropPages();
  });
}

void SimPages::BeginCheckpoint(Open* open) {
  for (auto& [position, record] : *open) {
    if (FileOf(record) == nullptr || heads_.contains(position)) continue;
    std::string image = SavePaged(&record, &next_page_, &frozen_[position]);
    if (IsPaged(image)) heads_[position] = std::move(image);
  }
}

void SimPages::EndCheckpoint(const Open& open) {
  for (const auto& [position, changes] : frozen_) {
    auto& pages = pages_[position];
    for (const PageChanges::Page& page : changes.pages) {
      const Additions* const additions = page.additions.get();
      pages[page.number] = additions != nullptr
                               ? additions->AppliedTo(pages.at(additions->base_page))
                               : std::string(page.bytes());
    }
    for (const uint64_t page : changes.dead) CHECK(pages.erase(page) == 1);
    cache_->Settle(changes);
  }
  frozen_.clear();
  for (auto& [position, pages] : pages_) {
    uint64_t first = 0;
    if (const auto found = open.find(position); found != open.end()) {
      if (const PageFile* const file = FileOf(found->second)) first = file->first();
    } else if (heads_.contains(position)) {
      first = PagedHeadOf(heads_.at(position)).value_or(PagedHead()).first;
    }
    if (in_use_.HasOther(position, first)) continue;
    pages.erase(pages.begin(), first == 0 ? pages.end() : pages.lower_bound(first));
  }
}

}  // namespace cartwheel::sim
