#include "server/backup/saver.h"

#include <variant>

#include "base/check.h"
#include "io/log/log.h"

namespace cartwheel {
namespace {

// A backup must not take the room that the node's own writes need.
constexpr uint64_t kSpareDiskBytes = 128 << 20;
constexpr uint64_t kSpareControlBytes = 1 << 20;

}  // namespace

void Saver::Save(std::string path, Saved saved) {
  CHECK(!saved_);
  saved_ = std::move(saved);
  path_ = std::move(path);
  sum_ = {};
  part_ = {};
  outcome_ = {};
  Write();
}

void Saver::Write() {
  request_.data = this;
  const auto write = [](uv_work_t* work) { static_cast<Saver*>(work->data)->WriteInThread(); };
  const auto go_on = [](uv_work_t* work, int) { static_cast<Saver*>(work->data)->OnWritten(); };
  CHECK(uv_queue_work(loop_, &request_, write, go_on) == 0);
}

void Saver::WriteInThread() {
  if (outcome_ && !file_) {
    outcome_ = ReplacingFile::Create(path_, shares_disk_ ? kSpareDiskBytes : kSpareControlBytes)
                   .transform([this](auto&& file) { file_ = std::forward<decltype(file)>(file); });
  }
  if (outcome_) outcome_ = file_->Append(part_.bytes);
  const bool is_last = !part_.signature.empty();
  if (outcome_ && is_last) {
    outcome_ = file_->CommitBackup(part_.signature).transform([this](std::string warning) {
      warning_ = std::move(warning);
    });
  }
  if (!outcome_ || is_last) file_.reset();
}

void Saver::OnWritten() {
  if (file_) {
    return ask_({.backup = part_.backup, .can_seek = true},
                [this](Answer& answer) { OnAnswer(answer); });
  }
  if (!outcome_ && part_.backup != 0) ask_({.backup = part_.backup, .ends = true}, nullptr);
  part_ = {};
  if (!warning_.empty()) LogText(LogLevel::kWarning, std::exchange(warning_, {}));
  if (!outcome_ && outcome_.error().code == ErrorCode::kFull) {
    outcome_.error().message += "; ask another node, or use `cartwheelctl backup`";
  }
  std::exchange(saved_, nullptr)(outcome_.transform([this] { return sum_; }));
}

void Saver::OnAnswer(Answer& answer) {
  if (auto* const part = std::get_if<BackupAnswer>(&answer.result)) {
    sum_ = {sum_.keys + part->keys, part->partitions_behind};
    part_ = std::move(*part);
  } else if (auto* const failure = std::get_if<Status>(&answer.result)) {
    outcome_ = std::unexpected(std::move(*failure));
  } else {
    outcome_ = Error(ErrorCode::kBusy, "this node is in no ring");
  }
  Write();
}

}  // namespace cartwheel
