#include "storage/scanned_record.h"

namespace cartwheel {

const std::optional<RecordView>& ScannedRecord::Head() {
  if (head_) return head_;
  if (open_ == nullptr) return head_ = ReadOutline(image_);
  RecordView& head = head_.emplace();
  head.version_hash = open_->version_hash;
  head.mark = open_->mark;
  head.has_value = HoldsValue(open_->object);
  head.db = open_->db;
  head.key = open_->key;
  return head_;
}

const Object* ScannedRecord::Outline() {
  if (open_ != nullptr) return &open_->object;
  const std::optional<RecordView>& head = Head();
  return head && DecodeOutline(head->outline, &outline_) ? &outline_ : nullptr;
}

Result<std::string_view> ScannedRecord::Image() {
  was_loaded_ = true;
  if (!has_image()) {
    if (encoded_.empty()) encoded_ = open_->Encode();
    if (open_->HasLostPage()) {
      return Error(ErrorCode::kIo, "a page of the collection cannot be read");
    }
    return encoded_;
  }
  if (!Fetch(image_)) return Error(ErrorCode::kIo, "the disk cannot give the record");
  if (!IsCompressed(image_)) {
    if (RecordIntact(image_)) return image_;
  } else if (!encoded_.empty() || (disk_ != nullptr && disk_->Expand(image_, &encoded_))) {
    return encoded_;
  }
  encoded_.clear();
  return Error(ErrorCode::kDamaged, "the record is damaged");
}

}  // namespace cartwheel
