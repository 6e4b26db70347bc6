#include "cluster/links/segment_receiver.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "base/hash.h"
#include "cluster/links/link_gauge.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {
namespace {

constexpr size_t kMostContentsOfPeer = 4;

// Appends the strings of { "$length\r\nbytes\r\n" }. Returns false if that is malformed.
bool SplitContent(std::string_view content, FrameFields* fields) {
  while (content.starts_with('$')) {
    uint32_t length = 0;
    const auto read = std::from_chars(content.data() + 1, content.data() + content.size(), length);
    const size_t begin = static_cast<size_t>(read.ptr - content.data()) + 2;
    if (read.ec != std::errc() || begin + length + 2 > content.size()) return false;
    fields->push_back(content.substr(begin, length));
    content.remove_prefix(begin + length + 2);
  }
  return content.empty();
}

}  // namespace

void SegmentReceiver::Append(std::string_view bytes, Content* content) {
  if (bytes.empty()) return;
  CHECK(content->received() + bytes.size() <= content->size);
  // Growing would copy a huge content in one turn. A mere claim of a size reserves little.
  content->part.reserve(content->part.size() < Bytes::kLarge
                            ? std::min(content->size, 2 * Bytes::kLarge)
                            : content->size);
  content->part += bytes;
  content->hash = Hash64(bytes, content->hash);
  if (content->part.size() == content->size) content->whole = std::exchange(content->part, {});
}

void SegmentReceiver::OnSegment(const NodeStep& step, NodeId from, const FrameSegment& segment,
                                Run run) {
  if (segment.offset + segment.bytes.size() > segment.size) {
    ++context_->counters.messages_bad;
    return;
  }
  const int64_t now_us = step.now.mono_us;
  Contents& contents = contents_[from];
  if (!contents.contains(segment.name)) {
    if (segment.offset != 0) return step.Respond(from, SegmentHeard{segment.request});
    if (contents.size() == kMostContentsOfPeer) {
      contents.erase(std::ranges::min_element(
          contents, {}, [](const auto& entry) { return entry.second.used_us; }));
    }
    contents[segment.name].size = segment.size;
  }
  Content& content = contents.at(segment.name);
  if (content.size != segment.size) content = {segment.size};
  content.used_us = now_us;
  const bool fits = segment.offset == content.received() && segment.hash == content.hash;
  if (fits) {
    Append(segment.bytes, &content);
    context_->links.NoteProgress(from, now_us - segment.waited_us, segment.size, now_us);
  }
  const bool is_whole = fits && content.received() == content.size;
  step.Respond(from, SegmentHeard{segment.request, static_cast<uint32_t>(content.received()),
                                  content.hash, is_whole});
  if (!is_whole) return;
  const Bytes whole = content.whole;
  // The handler may refuse a message that has taken so long. The next try then needs only its head.
  const bool may_be_late = segment.waited_us > context_->timeouts.OldestDataUs() / 4;
  if (!may_be_late || whole.size() <= segment.bytes.size()) contents.erase(segment.name);
  Deliver(step, from, segment, whole, run);
}

void SegmentReceiver::Deliver(const NodeStep& step, NodeId from, const FrameSegment& last,
                              const Bytes& content, Run run) {
  FrameFields fields{last.head};
  if (last.head.empty() || !SplitContent(content, &fields) ||
      FrameType(fields) == FrameSegment::kType) {
    ++context_->counters.messages_bad;
    return;
  }
  NodeStep whole{step.now, step.effects, content, fields};
  // A caller cancels the segments of a call that it gives up. Data keeps its age.
  if (FrameType(fields) == HomeCall::kType) whole.renewed = last.stamp;
  run(whole, from);
}

void SegmentReceiver::Expire(int64_t mono_us) {
  for (auto& [peer, contents] : contents_) {
    std::erase_if(contents, [mono_us](const auto& entry) {
      return entry.second.used_us + kBrokenTransferUs < mono_us;
    });
  }
  std::erase_if(contents_, [](const auto& entry) { return entry.second.empty(); });
}

}  // namespace cartwheel
