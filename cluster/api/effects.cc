#include "cluster/api/effects.h"

namespace cartwheel {
namespace {

constexpr size_t kKeptFrameBytes = 1 << 20;

}  // namespace

void Outbox::Add(NodeId to, bool response, uint64_t after, std::string_view frame) {
  sends.push_back({.to = to,
                   .after = after,
                   .response = response,
                   .begin = frames.size(),
                   .bytes = frame.size()});
  frames.append(frame);
}

void Outbox::Clear() {
  sends.clear();
  frames.clear();
  large_frames.clear();
  if (frames.capacity() > kKeptFrameBytes) frames.shrink_to_fit();
}

Effects::Effects() = default;
Effects::Effects(Effects&&) noexcept = default;
Effects& Effects::operator=(Effects&&) noexcept = default;
Effects::~Effects() = default;

void Effects::Clear() {
  control.reset();
  outbox.Clear();
  sends_to_address.clear();
  silent_links.clear();
  answers.clear();
  replies.Clear();
  log.clear();
  published.clear();
  swept_keys = 0;
  event_flags.reset();
  evicted.clear();
  changed = {};
  memory_wanted.clear();
  blocked.clear();
  stop.reset();
  libraries_changed = stops_at_once = departed = false;
}

}  // namespace cartwheel
