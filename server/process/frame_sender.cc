#include "server/process/frame_sender.h"

#include <utility>

#include "base/memory_budgets.h"

namespace cartwheel {
namespace {

// A large frame shares its values with the engine. It must not push out all small ones.
size_t CountedBytes(const Send& send) { return send.large ? Bytes::kLarge : send.bytes; }

}  // namespace

void FrameSender::Release(const Sequences& reached, Effects* effects) {
  if (waiting_.empty() && effects->outbox.sends.empty() && effects->sends_to_address.empty())
    return;
  std::erase_if(waiting_, [&](Waiting& waiting) {
    if (!MayLeave(waiting.send.after, waiting.send.synced, reached)) return false;
    waiting_bytes_ -= CountedBytes(waiting.send);
    Leave(waiting.send, std::move(waiting.frame));
    return true;
  });
  std::swap(outbox_, effects->outbox);
  Bytes source;
  if (outbox_.frames.size() >= Bus::kLargeFrame) source = std::exchange(outbox_.frames, {});
  const std::string_view frames = source.empty() ? outbox_.frames : source.view();
  for (const Send& send : outbox_.sends) {
    const bool may_leave = MayLeave(send.after, send.synced, reached);
    if (may_leave && send.bytes < Bytes::kLarge) {
      bus_->Send(send.to, send.response, frames.substr(send.begin, send.bytes));
      continue;
    }
    Rope frame = send.large ? outbox_.large_frames[send.begin]
                            : Rope(source.Keep(frames.substr(send.begin, send.bytes)));
    if (may_leave) {
      Leave(send, std::move(frame));
    } else {
      Keep(send, std::move(frame));
    }
  }
  outbox_.Clear();
  sends_to_address_.swap(effects->sends_to_address);
  for (const SendToAddress& send : sends_to_address_) bus_->SendTo(send.to, send.frame);
  sends_to_address_.clear();
}

void FrameSender::Leave(const Send& send, Rope frame) {
  if (frame.size() >= Bus::kLargeFrame) return bus_->SendLarge(send.to, std::move(frame));
  bus_->Send(send.to, send.response, frame.Flatten());
}

void FrameSender::Keep(const Send& send, Rope frame) {
  // If the engine is too far behind, drop the frame. To the peer it looks like a lost message.
  if (waiting_bytes_ > 0 && waiting_bytes_ + CountedBytes(send) > kMostUnstoredFrameBytes) {
    ++stats_->frames_dropped;
    ++late_;
    return;
  }
  waiting_bytes_ += CountedBytes(send);
  if (send.synced) engine_->SyncSoon(send.after);
  waiting_.push_back({send, std::move(frame)});
}

}  // namespace cartwheel
