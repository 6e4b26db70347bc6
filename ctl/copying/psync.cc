#include "ctl/copying/psync.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "ctl/copying/databases.h"
#include "ctl/frame/info.h"
#include "ctl/frame/progress.h"
#include "ctl/frame/stop.h"

namespace cartwheel::ctl {
namespace {

constexpr size_t kEndMarkBytes = 40;

// Like ReadLine, but a stop signal ends the wait at the source's next empty line.
Result<std::string> AwaitLine(Connection* source) {
  for (;;) {
    const auto bytes = source->Peek();
    if (!bytes) return std::unexpected(bytes.error());
    if (bytes->front() != '\n') return source->ReadLine();
    if (StopRequested()) return Interrupted();
    source->Consume(1);
  }
}

Result<std::string> SendPsync(Connection* source, std::string_view id, std::string_view offset) {
  // A server that lacks one of these refuses it, which does no harm.
  const auto offered = Pipeline(
      {{"REPLCONF", "capa", "eof", "capa", "psync2"}, {"REPLCONF", "version", "9.0.0"}}, source);
  if (!offered) return std::unexpected(offered.error());
  source->Send({"PSYNC", id, offset});
  auto line = AwaitLine(source);
  if (!line || !line->starts_with('-')) return line;
  const bool may_pass = line->starts_with("-LOADING") || line->starts_with("-NOMASTERLINK") ||
                        line->starts_with("-BUSY") || line->starts_with("-MASTERDOWN");
  return Error(may_pass ? ErrorCode::kIo : ErrorCode::kInvalid,
               fmt::format("{} refuses PSYNC: {}", source->endpoint().Name(), line->substr(1)));
}

std::unexpected<Status> UnknownAnswer(const Connection& source, std::string_view line) {
  return Error(ErrorCode::kInvalid,
               fmt::format("{} answers PSYNC with {}", source.endpoint().Name(), Quoted(line)));
}

// The source sends nothing behind the mark until it gets an ACK.
Result<void> ReceiveUntil(Connection* source, std::string_view mark, uint64_t length,
                          ScratchFile* file, Progress* progress) {
  while (file->size() < length) {
    if (StopRequested()) return Interrupted();
    const auto bytes = source->Peek(std::max<size_t>(mark.size(), 1));
    if (!bytes) {
      return Error(ErrorCode::kIo, fmt::format("the snapshot breaks off at offset {}: {}",
                                               file->size(), bytes.error().message));
    }
    const size_t end = mark.empty() ? std::string_view::npos : bytes->find(mark);
    const size_t sure = end != std::string_view::npos ? end
                        : mark.empty() ? std::min<uint64_t>(bytes->size(), length - file->size())
                                       : bytes->size() - mark.size() + 1;
    if (auto written = file->Append(bytes->substr(0, sure)); !written) return written;
    source->Consume(sure);
    progress->Update(0, file->size());
    if (end != std::string_view::npos) {
      source->Consume(mark.size());
      break;
    }
  }
  return {};
}

}  // namespace

std::optional<StreamPlace> PlaceInInfo(std::string_view info) {
  const auto offset = ParseUnsigned(InfoField(info, "master_repl_offset"));
  if (!offset) return std::nullopt;
  return StreamPlace{std::string(InfoField(info, "master_replid")), *offset};
}

Result<bool> AskToContinue(Connection* source, const StreamPlace& place) {
  return SendPsync(source, place.id, std::to_string(place.offset + 1))
      .transform([&](const std::string& line) {
        return line == "+CONTINUE" || line == "+CONTINUE " + place.id;
      });
}

Result<StreamPlace> AskForSnapshot(Connection* source) {
  const auto line = SendPsync(source, "?", "-1");
  if (!line) return std::unexpected(line.error());
  const auto words = SplitAt(*line, " ");
  const bool is_known = words.size() == 3 && words[0] == "+FULLRESYNC";
  const auto offset = is_known ? ParseUnsigned(words[2]) : std::nullopt;
  if (!offset) return UnknownAnswer(*source, *line);
  return StreamPlace{std::string(words[1]), *offset};
}

RdbSource Snapshot::Bytes() const {
  return {[from = file.get()](uint64_t offset, std::span<char> room) {
            return from->Read(offset, room);
          },
          bytes};
}

Result<Snapshot> ReceiveSnapshot(Connection* source, const std::string& directory,
                                 Console* console) {
  auto file = ScratchFile::Create(directory);
  if (!file) return std::unexpected(file.error());
  const auto head = AwaitLine(source);
  if (!head) return std::unexpected(head.error());
  const bool has_mark = head->starts_with("$EOF:") && head->size() == 5 + kEndMarkBytes;
  const auto length = head->starts_with('$') ? ParseUnsigned(head->substr(1)) : std::nullopt;
  if (!has_mark && !length) return UnknownAnswer(*source, *head);
  Progress progress(console, "receiving", {.bytes = length.value_or(0)});
  const auto received = ReceiveUntil(source, has_mark ? head->substr(5) : "",
                                     length.value_or(UINT64_MAX), file->get(), &progress);
  if (!received) return std::unexpected(received.error());
  const uint64_t bytes = (*file)->size();
  return Snapshot{*std::move(file), bytes};
}

Result<RdbContents> CheckSnapshot(const Snapshot& snapshot, const DatabaseChoice& choice,
                                  const LoadOptions& load, Console* console) {
  Progress progress(console, "checking", {.bytes = snapshot.bytes});
  const auto on_offset = [&progress](uint64_t offset) {
    progress.Update(0, offset);
    return Result<void>();
  };
  auto contents = CheckContents(snapshot.Bytes(), choice.only, on_offset, load);
  if (contents) return contents;
  return Error(ErrorCode::kInvalid, "cannot take the source's data: " + contents.error().message);
}

}  // namespace cartwheel::ctl
