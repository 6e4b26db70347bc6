// Each file of a directory is deleted, emptied, cut or replaced by an older copy, after each kind
// of end. A start must then have all writes, or report a possible loss, or refuse.
#include <gtest/gtest.h>

#include <condition_variable>
#include <filesystem>
#include <fstream>
#include <map>
#include <mutex>
#include <optional>
#include <string>

#include "storage/control_file.h"
#include "tests/unit/storage/lmdb/lmdb_engine_fixture.h"

namespace cartwheel {
namespace {

class LostFilesTest : public LmdbEngineTest {
 protected:
  using Files = std::map<std::string, std::string>;  // contents by name
  static constexpr size_t kControlRoom = 256;

  LostFilesTest() {
    options_.fsync = FsyncPolicy::kAlways;
    options_.segment_bytes = 8 << 10;
    options_.segment_growth = 1;
    options_.reserve_bytes = 1 << 10;
    options_.boot = std::string(kBootBytes, 'a');
    options_.before_commit = [this] {
      std::unique_lock lock(mutex_);
      released_.wait(lock, [this] { return !holds_checkpoints_; });
    };
  }

  // As a node starts.
  Result<void> Start() {
    engine_.reset();
    control_.emplace(PosixFileSystem(), options_.dir, kControlRoom);
    const auto image = control_->Read();
    if (!image) return std::unexpected(image.error());
    image_ = *image;
    options_.control_version = control_->number();
    auto engine = LmdbEngine::Open(options_);
    if (!engine) return std::unexpected(engine.error());
    engine_ = std::move(*engine);
    return {};
  }
  std::string LossAtStart() {
    const auto started = Start();
    return started ? engine_->may_have_lost() : "refused: " + started.error().message;
  }
  void Settle() {
    ASSERT_TRUE(waker_.FlushUntil(engine_.get(), [this] { return !engine_->checkpoints_now(); }));
  }
  void Write(size_t bytes = 40) {
    Put(engine_.get(), ++writes_, 1, bytes);
    ASSERT_TRUE(waker_.FlushUntilStored(engine_.get()) && engine_->Flush());
    ASSERT_TRUE(control_->Write(std::to_string(writes_)));
    engine_->NoteControl({control_->number(), 0});
  }
  // Two runs. The second still goes on, and its log has three writes.
  void Live() {
    for (int run = 0; run < 2; ++run) {
      ASSERT_EQ(LossAtStart(), "");
      Settle();
      Write();
      older_[run] = Snapshot();
      Write();
      Write();
    }
  }
  void HoldCheckpoints(bool holds) {
    const std::lock_guard lock(mutex_);
    holds_checkpoints_ = holds;
    released_.notify_all();
  }
  void Reboot() { ++options_.boot[0]; }

  // The files as a kill -9 would leave them.
  Files Snapshot() const {
    Files files;
    for (const auto& entry : std::filesystem::directory_iterator(options_.dir)) {
      const auto file = PosixFileSystem()->Open(entry.path(), OpenMode::kExisting);
      files[entry.path().filename()] = file.value()->ReadAll().value();
    }
    return files;
  }
  // In place, so that the directory does not look like a copy.
  void Restore(const Files& files) {
    engine_.reset();
    for (const auto& [name, bytes] : Snapshot()) {
      if (!files.contains(name)) std::filesystem::remove(options_.dir + "/" + name);
    }
    for (const auto& [name, bytes] : files) std::ofstream(options_.dir + "/" + name) << bytes;
  }

  // What may become of the file, by the name of the fault. Nothing: it is deleted.
  std::map<std::string, std::optional<std::string>> FaultsOf(const std::string& name,
                                                             const std::string& bytes) const {
    std::map<std::string, std::optional<std::string>> faults;
    faults["deleted"] = std::nullopt;
    faults["emptied"] = "";
    faults["halved"] = bytes.substr(0, bytes.size() / 2);
    faults["zeroed"] = std::string(bytes.size(), '\0');
    for (const auto& [run, files] : older_) {
      if (files.contains(name)) faults["as in run " + std::to_string(run)] = files.at(name);
    }
    const auto header = DecodeSegmentHeader(bytes);
    for (size_t end = kSegmentHeaderBytes; header;) {
      faults["cut at " + std::to_string(end)] = bytes.substr(0, end);
      const auto record = LogRecordAt(bytes, end, header->salt);
      if (!record) break;
      end += record->bytes();
    }
    return faults;
  }

  bool HasAll() const {
    return std::ssize(AllRecords(*engine_)) == writes_ && image_ == std::to_string(writes_);
  }

  // Returns whether the node has started without some write.
  bool ExpectNoSilentLoss() {
    if (const auto started = Start(); !started) {
      EXPECT_EQ(started.error().code, ErrorCode::kCorrupt) << started.error().message;
      options_.recover = true;
      const bool recovers = Start().has_value();
      options_.recover = false;
      if (!recovers) return false;
    }
    if (HasAll()) return false;
    EXPECT_NE(engine_->may_have_lost(), "");
    EXPECT_NE(LossAtStart(), "") << "the last start has ended before the node knew of the loss";
    engine_->NoteControl({control_->number(), 0});
    EXPECT_TRUE(engine_->Flush());
    EXPECT_EQ(LossAtStart(), "") << "the node knows of it";
    return true;
  }

  void TryEachFile(const Files& whole) {
    // A deleted note must return under its own inode.
    const ScratchDirectory links;
    const std::string note = options_.dir + "/run";
    std::filesystem::create_hard_link(note, links.path() + "/run");
    int losses = 0;
    for (const auto& [name, bytes] : whole) {
      for (const auto& [fault, left] : FaultsOf(name, bytes)) {
        SCOPED_TRACE(testing::Message() << name << " " << fault);
        Files files = whole;
        files.erase(name);
        if (left) files[name] = *left;
        Restore(files);
        losses += ExpectNoSilentLoss() ? 1 : 0;
        engine_.reset();
        std::filesystem::remove(note);
        std::filesystem::create_hard_link(links.path() + "/run", note);
      }
    }
    EXPECT_GE(losses, 5);
    Restore(whole);
    ASSERT_EQ(LossAtStart(), "");
    EXPECT_TRUE(HasAll());
  }

  LmdbOptions options_ = Options();
  std::mutex mutex_;
  std::condition_variable released_;
  bool holds_checkpoints_ = false;
  std::map<int, Files> older_;  // by run, after its first write
  int writes_ = 0;
  std::optional<ControlFile> control_;
  std::string image_;  // at the last start
  std::unique_ptr<LmdbEngine> engine_;
};

TEST_F(LostFilesTest, NoLossIsSilentAfterAKill) {
  options_.fsync = FsyncPolicy::kNo;
  Live();
  TryEachFile(Snapshot());
}

TEST_F(LostFilesTest, NoLossIsSilentAfterAKillInACheckpoint) {
  Live();
  HoldCheckpoints(true);
  Write(options_.segment_bytes);
  Write();
  EXPECT_TRUE(engine_->checkpoints_now());
  Files files = Snapshot();
  HoldCheckpoints(false);
  for (auto& [name, bytes] : files) {
    if (SegmentNumber(name)) bytes.resize(2 * options_.segment_bytes);  // spares 4 MiB of zeros
  }
  TryEachFile(files);
}

TEST_F(LostFilesTest, NoLossIsSilentAfterAKillAndAReboot) {
  Live();
  Reboot();
  TryEachFile(Snapshot());
}

TEST_F(LostFilesTest, NoLossIsSilentAfterACleanStop) {
  options_.fsync = FsyncPolicy::kNo;
  Live();
  engine_.reset();
  Reboot();
  TryEachFile(Snapshot());
}

TEST_F(LostFilesTest, ALostSegmentShowsAlthoughAPowerLossHasLeftOldNumbers) {
  Live();
  Files files = Snapshot();
  files[kHighWaterName] = older_[1][kHighWaterName];
  const std::string segment = Segments(options_.dir).front().filename();
  Reboot();
  Restore(files);
  EXPECT_EQ(LossAtStart(), "");
  auto faults = FaultsOf(segment, files[segment]);
  faults.erase("halved");       // that takes only zeros
  faults.erase("as in run 1");  // no file shows this one
  for (const auto& [fault, left] : faults) {
    files.erase(segment);
    if (left) files[segment] = *left;
    Restore(files);
    EXPECT_EQ(LossAtStart(), "store/" + segment + " is gone or cut short") << fault;
  }
}

TEST_F(LostFilesTest, AReleaseThatIgnoresTheHighWaterCausesNoReport) {
  Live();
  Files files = Snapshot();
  for (int boot = 0; boot < 2; ++boot) {
    files[kHighWaterName] = older_[0][kHighWaterName];
    Restore(files);
    EXPECT_EQ(LossAtStart(), "");
    files.erase(kHighWaterName);
    Restore(files);
    EXPECT_EQ(LossAtStart(), "");
    Reboot();
  }
}

TEST_F(LostFilesTest, AnEmptiedHighWaterHidesNoLoss) {
  Live();
  Files files = Snapshot();
  files[kHighWaterName] = files[Segments(options_.dir).front().filename()] = "";
  Restore(files);
  EXPECT_TRUE(ExpectNoSilentLoss());
}

TEST_F(LostFilesTest, AFailedStartDoesNotHideThatTheStoreIsGone) {
  Live();
  Files files = Snapshot();
  std::erase_if(files, [](const auto& file) { return !file.first.starts_with("node."); });
  Restore(files);
  EXPECT_TRUE(ExpectNoSilentLoss());
}

}  // namespace
}  // namespace cartwheel
