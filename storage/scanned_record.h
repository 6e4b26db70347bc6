// ScannedRecord: a record that a scan passes, for visitors that only ask which versions it has. An
// open record costs them nothing (storage/collection/open_record.h). Valid during its visit.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "storage/collection/open_record.h"
#include "storage/object_outline.h"
#include "storage/record.h"

namespace cartwheel {

class ScannedRecord {
 public:
  // `open` is the same record, or nullptr. If the engine holds only that form, `image` is empty.
  explicit ScannedRecord(std::string_view image, const OpenRecord* open = nullptr)
      : image_(image), open_(open) {}

  const OpenRecord* open() const { return open_; }
  // Empty if the engine holds only the open record.
  std::string_view stored_image() const { return image_; }
  // About the size of the image.
  size_t ByteSize() const {
    return has_image() ? image_.size() : cartwheel::ByteSize(open_->object);
  }
  // Encodes all of the record if the engine holds no image.
  std::string_view Image() {
    if (has_image()) return image_;
    return encoded_ = open_->Encode();
  }
  // The record's share of the leaf sums. This checks nothing, and costs little.
  RecordHead LeafShare() const { return has_image() ? HeadOf(image_) : open_->head(); }

  // Whether the record claims to hold a value of the db. This checks nothing, and costs little.
  bool HoldsValueOf(uint32_t db) const {
    const RecordHead head = open_ != nullptr ? open_->head() : HeadOf(image_);
    return head.has_value && head.db == db;
  }
  // Nothing if the record is damaged. The caller must not use `object` and `outline`.
  const std::optional<RecordView>& Head() {
    if (open_ == nullptr) return head_ = ReadOutline(image_);
    return head_ = RecordView{open_->version_hash,
                              open_->mark,
                              HoldsValue(open_->object),
                              open_->db,
                              open_->key,
                              {},
                              {},
                              {}};
  }
  // After Head has given one: the object, perhaps without its strings. nullptr if it is malformed.
  const Object* Outline() {
    if (open_ != nullptr) return &open_->object;
    return DecodeOutline(head_->outline, &outline_) ? &outline_ : nullptr;
  }

 private:
  bool has_image() const { return open_ == nullptr || !image_.empty(); }

  const std::string_view image_;
  const OpenRecord* const open_;
  std::optional<RecordView> head_;
  Object outline_;
  std::string encoded_;
};

}  // namespace cartwheel
