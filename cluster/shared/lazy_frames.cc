#include "cluster/shared/lazy_frames.h"

namespace cartwheel {
namespace {

void CopySend(const Send& send, const Outbox& from, Outbox* to) {
  to->sends.push_back(send);
  to->sends.back().begin = to->frames.size();
  to->sends.back().lazy = false;
  to->frames.append(from.FrameOf(send));
}

}  // namespace

LazyFrames::Link* LazyFrames::Find(const Send& send) {
  const auto found = std::ranges::find_if(links_, [&send](const Link& link) {
    return link.to == send.to && link.response == send.response;
  });
  return found != links_.end() ? &*found : nullptr;
}

void LazyFrames::Sort(int64_t mono_us, Outbox* outbox) {
  std::vector<Send>& sends = outbox->sends;
  if (empty() && std::ranges::none_of(sends, &Send::lazy)) return;
  for (const Send& send : sends) {
    if (send.lazy && Find(send) == nullptr) links_.push_back({send.to, send.response});
  }
  for (Link& link : links_) {
    link.new_bytes = 0;
    link.leaves = link.due_us <= mono_us || mono_us < paused_until_us_;
  }
  for (const Send& send : sends) {
    Link* const link = Find(send);
    if (link == nullptr) continue;
    link->new_bytes += send.bytes;
    link->leaves = link->leaves || !send.lazy || send.large ||
                   link->kept.frames.size() + link->new_bytes > kMostBytes;
  }
  for (Send& send : sends) {
    if (!send.lazy) continue;
    Link* const link = Find(send);
    send.lazy = !link->leaves;
    if (link->leaves) continue;
    CopySend(send, *outbox, &link->kept);
    link->due_us = std::min(link->due_us, mono_us + kMostUs);
  }
  std::erase_if(sends, [](const Send& send) { return send.lazy; });
  due_us_ = INT64_MAX;
  for (Link& link : links_) {
    if (link.leaves && !link.kept.sends.empty()) Release(&link, outbox);
    due_us_ = std::min(due_us_, link.due_us);
  }
  // Members come and go.
  constexpr size_t kMostIdleLinks = 32;
  if (links_.size() > kMostIdleLinks)
    std::erase_if(links_, [](const Link& link) { return link.kept.sends.empty(); });
}

void LazyFrames::Release(Link* link, Outbox* outbox) {
  for (const Send& send : link->kept.sends) CopySend(send, link->kept, outbox);
  std::rotate(outbox->sends.begin(), outbox->sends.end() - std::ssize(link->kept.sends),
              outbox->sends.end());
  link->kept.Clear();
  link->due_us = INT64_MAX;
}

}  // namespace cartwheel
