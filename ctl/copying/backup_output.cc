#include "ctl/copying/backup_output.h"

#include <algorithm>
#include <utility>

#include "base/coding.h"
#include "values/rdb/crc64.h"
#include "values/rdb/module_value.h"
#include "values/rdb/rdb_framing.h"

namespace cartwheel::ctl {

Result<BackupOutput> BackupOutput::Open(const std::string& path, RdbFamily family) {
  auto pipe = Pipe::ForWriting(path);
  if (!pipe) return std::unexpected(pipe.error());
  BackupOutput output;
  output.family_ = family;
  output.pipe_ = *std::move(pipe);
  output.name_ = output.pipe_ ? output.pipe_->name() : path;
  if (output.pipe_) return output;
  auto file = ReplacingFile::Create(path);
  if (!file) return std::unexpected(file.error());
  output.file_ = *std::move(file);
  return output;
}

Result<BackupOutput> BackupOutput::ToCommand(const std::string& command, RdbFamily family) {
  auto input = CommandInput::Start(command);
  if (!input) return std::unexpected(input.error());
  BackupOutput output;
  output.family_ = family;
  output.command_ = *std::move(input);
  output.name_ = "the command";  // its text may hold a password
  return output;
}

void BackupOutput::LookForModules(std::string_view bytes) {
  last_bytes_.append(bytes);
  for (const uint64_t id : {kJsonModule, kBloomModule}) {
    DumpWriter written;
    written.Count(id);
    has_modules_ = has_modules_ || last_bytes_.find(written.Take()) != std::string::npos;
  }
  last_bytes_.erase(0, last_bytes_.size() - std::min(last_bytes_.size(), sizeof(uint64_t)));
}

// A pipe cannot replace its signature at the end. Redis 7.4 reads expiries of fields in a file of
// any version, but Valkey's form of them needs Valkey's signature.
Result<void> BackupOutput::Append(std::string bytes) {
  const bool is_first = std::exchange(size_, size_ + bytes.size()) == 0;
  if (!has_modules_) LookForModules(bytes);
  if (file_) return file_->Append(bytes);
  if (is_first && family_ == RdbFamily::kValkey && bytes.starts_with(kFirstSignature)) {
    bytes.replace(0, kFirstSignature.size(), SignatureForDeadlines(family_));
  }
  sum_ = ExtendCrc64(sum_, bytes);
  return command_ ? command_->Write(bytes) : pipe_->Write(bytes);
}

Result<std::string> BackupOutput::Finish(std::string bytes, std::string_view signature) {
  if (file_) {
    return Append(std::move(bytes)).and_then([&] { return file_->CommitBackup(signature); });
  }
  if (bytes.size() < sizeof(sum_)) return Error(ErrorCode::kInvalid, "the node's reply is bad");
  bytes.resize(bytes.size() - sizeof(sum_));
  Result<void> written = Append(std::move(bytes));
  std::string checksum;
  PutFixed64(&checksum, sum_);
  if (written) written = Append(std::move(checksum));
  if (written) written = command_ ? command_->Finish() : pipe_->Sync();
  return written.transform([] { return std::string(); });
}

}  // namespace cartwheel::ctl
