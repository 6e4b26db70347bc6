#include "storage/collection/page_cache.h"

#include <algorithm>

#include "base/check.h"
#include "base/coding.h"
#include "storage/collection/page_reader.h"

namespace cartwheel {
namespace {

// A node with additions counts for its base, too. Its contents, if present, count in the cache.
size_t UnsavedWeight(const BlockNode& node) {
  if (node.additions == nullptr) return node.Weight();
  return sizeof(BlockNode) + sizeof(Additions) + node.additions->elements.size();
}

// Only among equal orders does a search need more than those.
bool SharesOrder(std::span<const Held> shelf, size_t index) {
  const uint64_t order = shelf[index].first_order;
  return (index > 0 && shelf[index - 1].first_order == order) ||
         (index + 1 < shelf.size() && shelf[index + 1].first_order == order);
}

}  // namespace

// --- PageCache

void PageCache::Add(BlockNode* node) {
  node->in_cache = nodes_.insert(nodes_.end(), node);
  bytes_ += node->Weight();
}

[[gnu::noinline]] void PageCache::Remove(BlockNode* node) {
  if (!node->in_cache) return;
  nodes_.erase(*std::exchange(node->in_cache, std::nullopt));
  bytes_ -= node->Weight();
}

std::optional<std::string_view> PageCache::Read(const BlockNode& node, std::string* room) {
  if (!node.is_absent) return node.block;
  if (const Additions* const additions = node.additions.get()) {
    const auto base = additions->base
                          ? Read(*additions->base, room)
                          : source_->ReadPage(node.file->position(), additions->base_page);
    if (base) return *room = additions->AppliedTo(*base);
    if (node.file == nullptr) return std::nullopt;
    // The checkpoint may have put the node's own page in the place of its base.
  }
  const auto bytes = source_->ReadPage(node.file->position(), node.page);
  if (!bytes) node.file->NoteLostPage();
  return bytes;
}

bool PageCache::Load(BlockNode* node) {
  std::string block;
  const auto bytes = source_ != nullptr ? Read(*node, &block) : std::nullopt;
  if (!bytes) return false;
  if (node->level > 0) {
    node->shelf = node->file->LoadShelf(*bytes, node->level);
    if (node->shelf.empty()) {
      node->file->NoteLostPage();
      return false;
    }
  } else if (block.empty()) {
    // The room spares a second copy if a write follows.
    constexpr size_t kRoomBytes = 128;
    block.reserve(bytes->size() + kRoomBytes);
    block.append(*bytes);
  }
  node->block.swap(block);
  node->is_absent = false;
  Add(node);
  ++loads_;
  return true;
}

bool PageCache::Evict(BlockNode* node) {
  if (node->is_absent) return true;
  // If another shelf had one of its nodes, reading this one again would give that page a second.
  const auto may_go = [](const Held& held) {
    return held.node->is_absent && held.node.use_count() == 1;
  };
  if (!node->in_cache || node->pins > 0 || !std::ranges::all_of(node->shelf, may_go)) return false;
  Remove(node);
  node->BecomeAbsent(*node);
  if (node->file != nullptr) node->file->NoteAbsent();
  return true;
}

void PageCache::Trim(uint64_t most_bytes) {
  // A checkpoint adds many pages at once. They leave over several turns.
  constexpr size_t kLeastSteps = 2048;
  size_t steps = std::min(kLeastSteps + 4 * std::exchange(loads_, 0), 2 * nodes_.size());
  for (; steps > 0 && bytes_ > most_bytes; --steps) {
    BlockNode* const node = nodes_.front();
    if (std::exchange(node->was_used, false) || !Evict(node)) {
      nodes_.splice(nodes_.end(), nodes_, nodes_.begin());
    }
  }
}

void PageCache::Settle(const PageChanges& changes) {
  for (const PageChanges::Page& page : changes.pages) {
    BlockNode* const node = page.node.get();
    if (node->file == nullptr || node->page != page.number) continue;
    page.additions != nullptr ? node->additions.reset() : Add(node);
  }
}

uint64_t PageCache::ReadAhead(std::vector<Stretch>&& pages) {
  return source_->disk().ReadAhead(std::move(pages), ReadFor::kRequest);
}

bool PageCache::HasRead(uint64_t ticket) {
  return ticket == 0 || source_ == nullptr || source_->disk().HasRead(ticket);
}

// --- PageFile

PageFile::PageFile(std::shared_ptr<PageCache> cache, const Position& position, uint64_t first,
                   uint64_t end)
    : cache_(std::move(cache)), position_(position), end_(end) {
  if (first != 0) Begin(first);
}

PageFile::~PageFile() {
  if (first_ != 0 && cache_->source_ != nullptr)
    cache_->source_->NoteFile(position_, first_, false);
}

void PageFile::Begin(uint64_t first) {
  first_ = first;
  if (cache_->source_ != nullptr) cache_->source_->NoteFile(position_, first_, true);
}

bool PageFile::MayBeCold() const {
  return may_lack_pages_ && cache_->source_ != nullptr && cache_->source_->disk().MayBeCold();
}

bool PageFile::IsCold(uint64_t page) const {
  PageSource* const source = cache_->source_;
  return source != nullptr && source->disk().MayBeCold() && source->IsPageCold(position_, page);
}

uint64_t PageFile::CheckSome(uint64_t page) {
  page = std::max(page, first_);
  if (page >= end_) return 0;
  if (cache_->source_->CheckPages(position_, &page, end_)) return page < end_ ? page : 0;
  NoteLostPage();
  return 0;
}

void PageFile::NoteLostPage() {
  if (!std::exchange(has_lost_page_, true)) cache_->lost_.push_back(weak_from_this());
}

void PageFile::NoteAdded(const Held& held) {
  BlockNode& node = *held.node;
  if (node.cache == nullptr) node.cache = cache_;
  if (node.HasUnsavedAdditions() && node.additions->base->file.get() == this) {
    ++node.additions->base->heirs;
  } else if (!node.IsPlain()) {
    // It comes from an older version. If it is a page, its heir is about to end that.
    PageReader::Open(held);
    if (node.file == nullptr) DropAdditions(&node);
  }
  unsaved_bytes_ += node.file != nullptr ? node.Weight() : UnsavedWeight(node);
}

void PageFile::NoteReplaced(const Held& held) {
  BlockNode& node = *held.node;
  if (node.file != nullptr) {
    if (node.heirs > 0) return node.DropTags();
    PageReader::Open(held);
    return EndPage(&node);
  }
  unsaved_bytes_ -= std::min<uint64_t>(unsaved_bytes_, UnsavedWeight(node));
  if (!node.HasUnsavedAdditions()) return;
  if (uint8_t& heirs = node.additions->base->heirs; heirs > 1) return void(--heirs);
  PageReader::Open(held);
  EndBase(held.node);
  DropAdditions(&node);
}

void PageFile::EndPage(BlockNode* node) {
  changes_.dead.push_back(node->page);
  DropAdditions(node);
  node->heirs = 0;
  node->file.reset();
}

void PageFile::EndBase(const std::shared_ptr<BlockNode>& node) {
  Additions& additions = *node->additions;
  const std::shared_ptr<BlockNode> base = std::move(additions.base);
  // A lost page has interrupted the file's accounts. This node's page is then lost as well.
  if (base->file.get() != this || additions.are_in_base) return;
  additions.base_page = base->page;
  EndPage(base.get());
  if (base->is_absent && base.use_count() > 1) {
    base->additions = std::make_shared<Additions>(Additions{node, 0, additions.elements, true});
  }
}

void PageFile::DropAdditions(BlockNode* node) {
  cache_->Remove(node);
  node->additions.reset();
}

void PageFile::BeginSave(uint64_t next_page) {
  if (first_ == 0) Begin(next_page);
  end_ = changes_.first_new = next_page;
}

PageChanges PageFile::EndSave() {
  unsaved_bytes_ = 0;
  return std::exchange(changes_, {});
}

void PageFile::SavePage(const Held& held, size_t level) {
  BlockNode& node = *held.node;
  if (node.additions != nullptr) EndBase(held.node);
  std::string shelf = SaveShelf(node.shelf, level);
  if (node.cache == nullptr) node.cache = cache_;
  node.file = shared_from_this();
  node.page = end_++;
  node.level = static_cast<uint8_t>(level);
  if (node.additions != nullptr) NoteAbsent();
  changes_.pages.push_back({node.page, held.node, std::move(shelf), node.additions});
}

std::string PageFile::SaveShelf(std::span<const Held> shelf, size_t level) {
  std::string bytes;
  for (size_t index = 0; index < shelf.size(); ++index) {
    const Held& held = shelf[index];
    const BlockNode& node = *held.node;
    if (node.file == nullptr) SavePage(held, level - 1);
    CHECK(node.file.get() == this);
    const auto rest = SharesOrder(shelf, index) ? node.short_rest() : BlockNode::FirstRest();
    Writer out(&bytes);
    out.Varint(node.page);
    out.Fixed64(held.first_order);
    out.Varint(held.elements);
    out.Varint(held.bytes);
    out.Fixed64(held.sums.print);
    out.Varint(held.sums.covered);
    out.Byte(rest.is_whole ? 1 : 0);
    out.Bytes(rest.bytes);
  }
  return bytes;
}

std::vector<Held> PageFile::LoadShelf(std::string_view bytes, size_t level) {
  std::vector<Held> shelf;
  const std::shared_ptr<PageFile> self = shared_from_this();
  NoteAbsent();
  Reader in(bytes);
  while (in.ok() && !in.done()) {
    Held& held = shelf.emplace_back();
    held.node = std::make_shared<BlockNode>();
    BlockNode& node = *held.node;
    node.cache = cache_;
    node.file = self;
    node.page = in.Varint();
    node.level = static_cast<uint8_t>(level - 1);
    node.is_absent = true;
    held.first_order = in.Fixed64();
    held.elements = in.Varint();
    held.bytes = in.Varint();
    held.sums = {in.Fixed64(), in.Varint()};
    node.has_whole_rest = in.Byte() != 0;
    node.block = in.Bytes();
  }
  if (!in.ok()) shelf.clear();
  return shelf;
}

}  // namespace cartwheel
