// DocumentTrial tests one object against a request, as TestSearchDocument does. It owns the object,
// so that a long text can take several steps. The request must outlive it.
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "search/document.h"
#include "search/long_work.h"
#include "storage/object.h"

namespace cartwheel {

class DocumentTrial {
 public:
  DocumentTrial(const SearchRequest* request, std::string key, Object&& object, const View& view)
      : request_(request), key_(std::move(key)), object_(std::move(object)), view_(view) {
    if (bytes_ > LongTexts::kMostShortBytes)
      long_.emplace([this](WorkMeter* meter) { Run(meter); });
  }
  DocumentTrial(const DocumentTrial&) = delete;

  // Returns true at the end. Do not call it again then.
  bool Step() {
    if (long_) return long_->Step();
    Run(nullptr);
    return true;
  }
  uint64_t step_work() const { return long_ ? LongWork::kStepWork : kWriteElementWork + bytes_; }
  // These need the end.
  DocumentTest test() const { return test_; }
  FoundDocument TakeFound() { return std::move(found_); }

 private:
  void Run(WorkMeter* meter) {
    test_ = TestSearchDocument(*request_, key_, object_, view_, &found_, meter);
  }

  const SearchRequest* const request_;
  const std::string key_;
  const Object object_;
  const View view_;
  const size_t bytes_ = ByteSize(object_);
  DocumentTest test_ = DocumentTest::kNoMatch;
  FoundDocument found_;
  std::optional<LongWork> long_;  // the last member, because it uses the others until its end
};

}  // namespace cartwheel
