// ScannedRecord: a record that a scan passes, for visitors that only ask which versions it has. An
// open record costs them nothing (storage/collection/open_record.h). Valid during its visit.
#pragma once

#include <optional>
#include <string_view>

#include "storage/collection/open_record.h"
#include "storage/object_outline.h"
#include "storage/record.h"

namespace cartwheel {

class ScannedRecord {
 public:
  // `open` is the same record, or nullptr. If it is set, `image` is not read.
  explicit ScannedRecord(std::string_view image, const OpenRecord* open = nullptr)
      : image_(image), open_(open) {}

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
  const std::string_view image_;
  const OpenRecord* const open_;
  std::optional<RecordView> head_;
  Object outline_;
};

}  // namespace cartwheel
