// Outlet: the way to a client for everything that answers none of its commands, such as a published
// message or the end of a pause. The client's Pipeline implements it. The loop's thread only.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>

namespace cartwheel {

class Outlet {
 public:
  // A push (an array in RESP2), a line of MONITOR, or a message in the client's protocol.
  virtual void Push(std::span<const std::string_view> words) = 0;
  virtual void PushLine(std::string_view line) = 0;
  virtual void PushEncoded(std::string_view message) = 0;
  // Pushes wait for the reply of the oldest call. If that call is blocked, they may go before it.
  virtual bool holds_pushes() const = 0;
  virtual void ReleasePushesIfBlocked() = 0;

  // A pause or another reason to wait may have ended.
  virtual void Wake() = 0;
  virtual size_t output_bytes() const = 0;
  // No command will begin any more: QUIT or a protocol error. Once idle, the connection closes.
  virtual bool closing() const = 0;

 protected:
  ~Outlet() = default;
};

}  // namespace cartwheel
