// BusLink: one TCP connection to another node, dialled or accepted. It passes incoming frames to
// its owner one by one. Outgoing frames wait for Flush, and for the handshake
// (cluster/messages/hello.h). Bus decides when to dial, and which link a frame takes.
#pragma once

#include <uv.h>

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/api/types.h"
#include "cluster/messages/hello.h"
#include "io/network/stream.h"
#include "protocol/request_parser.h"
#include "server/memory/warm_up.h"

namespace cartwheel {

class BusLink;

struct BusLinkEvents {
  // Returns this node's current identity and announced address, without nonce and proof.
  std::function<Hello()> hello;
  const std::vector<std::string>* secrets = nullptr;  // it offers the first, and accepts all
  const TlsContexts* tls = nullptr;
  std::function<int64_t()> now_us;
  // The kernel ends a connection whose data gets no acknowledgement for this long.
  unsigned unacknowledged_ms = 0;
  std::function<void(BusLink*)> ip_failed;  // ip() was of no use
  std::function<std::string()> opening;     // the first frame on a link that was dialled
  std::function<void(BusLink*)> up;         // the handshake is done, peer() is known
  std::function<void(BusLink*, std::span<const std::string_view> fields, const Bytes& source)>
      frame;
  std::function<void(std::span<const FrameFields>)> coming;  // these frames follow now
  // Bytes were read or written, so the driver must end the turn.
  std::function<void(BusLink*)> activity;
  // It failed or was lost, and why. `released` follows.
  std::function<void(BusLink*, std::string_view reason)> down;
  std::function<void(BusLink*)> released;  // the loop has let go of it: it may be destroyed
};

class BusLink final : NetStream::Owner {
 public:
  static constexpr std::string_view kClosedByPeer = "the connection was closed";
  static constexpr int64_t kHandshakeTimeoutUs = 2'000'000;
  // Many nodes that start at once share their processors among all their key exchanges. If those
  // were given up as early, each would begin anew before any has ended.
  static constexpr int64_t kTlsStepUs = 10'000'000;
  static constexpr int64_t kNextAddressUs = 1'000'000;  // of silence, if a name has more addresses
  static constexpr int64_t kKnockAfterUs = 1'500'000;   // of silence from the dialled side

  BusLink(uv_loop_t* loop, const BusLinkEvents* events, HelloRole role, uint64_t max_value_bytes,
          int64_t now_us);

  // Call one of these two to start the link. A dialled link then waits for Connect.
  int Accept(uv_stream_t* listener);
  void Dial(const Address& address) { address_ = address; }
  // Tries the host's IP addresses in turn. The time for the handshake begins with each.
  void Connect(std::vector<std::string> ips);
  // Gives up the current IP address. Closes the link if it was the last, or has connected.
  void GiveUpIp(std::string_view reason);

  // Queues a frame. If the queue grows too long, the link fails.
  void Send(std::string_view frame);
  // The same without a copy.
  void Send(Rope frame);
  void Flush();
  void Close(std::string_view reason);
  void PauseReading(bool pauses);
  // Prompts a silent peer. If we dialled a client port, it answers, and the log can name the
  // mistake.
  void Knock();
  // Lifts `unacknowledged_ms`, which also ends a link whose peer only reads nothing for that long.
  void LiftKernelTimeout();
  // This node has stood still for that long. The handshake gets the time back.
  void Forgive(int64_t us);

  bool up() const { return state_ == LinkState::kUp; }
  bool closed() const { return state_ == LinkState::kClosed; }
  bool awaits_ips() const { return state_ == LinkState::kLookingUp; }
  bool has_next_ip() const { return state_ == LinkState::kConnecting && ips_.size() > 1; }
  // How long the link may take to come up, from started_at_us() on. That time begins anew with each
  // IP address, and when TLS is established.
  int64_t patience_us() const;
  // The IP address that is dialled now. Empty if there is none.
  std::string ip() const { return ips_.empty() ? "" : ips_.front(); }
  // Whether the other end is on this machine. False until it is connected.
  bool is_local() const { return is_local_; }
  HelloRole role() const { return role_; }
  NodeId peer() const { return handshake_.peer().node; }
  const Hello& peer_hello() const { return handshake_.peer(); }
  const std::optional<Address>& elsewhere() const { return handshake_.elsewhere(); }
  // The secret that the peer has proven. It is empty if the link rests on none.
  const std::string& secret() const { return secret_; }
  const Address& address() const { return address_; }  // dialled, or the peer's
  int64_t started_at_us() const { return started_at_us_; }
  uint64_t bytes_in() const { return bytes_in_; }
  uint64_t bytes_out() const { return bytes_out_; }
  size_t queued_bytes() const {
    return greeting_.size() + backlog_.size() + output_.size() + shared_bytes_ +
           stream_.kept_bytes();
  }
  // For the owner.
  bool flush_due = false;  // it is on the list of those to flush
  bool was_up = false;
  bool is_clone = false;               // the peer has this node's id; ignore its frames
  int64_t opening_due_us = INT64_MAX;  // of an accepted link's first frame

 private:
  static constexpr size_t kBacklogPieceBytes = 2 << 20;

  enum class LinkState : uint8_t { kLookingUp, kConnecting, kReopening, kHandshake, kUp, kClosed };

  std::span<char> Room() override { return parser_.Prepare(); }
  void OnRead(std::string_view bytes) override;
  void OnReadEnd(int error) override;
  void OnWritten(int error) override;
  void OnClosed() override;
  void OnConnected(int error) override;
  void OnSecured() override;

  void ConnectToFirst();
  void Begin();
  void StartReading();
  bool AcceptTls(std::string_view first);
  void DialTls();
  void HandOver(const Bytes& source);
  void WarmUpForLarge();
  void OnHandshake(std::span<const std::string_view> fields);
  void FlushShared();
  void Write(Rope bytes);

  const BusLinkEvents* events_;
  const HelloRole role_;  // ours on this connection
  LinkState state_ = LinkState::kLookingUp;
  int64_t started_at_us_;
  Address address_;
  Handshake handshake_;
  std::string secret_;
  bool knocked_ = false;
  bool is_paused_ = false;

  NetStream stream_;
  std::vector<std::string> ips_;  // the current one, and those to try after it
  bool is_local_ = false;

  const uint64_t max_bulk_bytes_;  // once the handshake is done
  RequestParser parser_;
  std::vector<FrameFields> frames_;  // received, and not yet passed to the owner
  WarmUp warm_up_;
  bool warmed_up_ = false;  // for the large frame that is coming
  std::string greeting_;    // the handshake's output, which may leave before the link is up
  Rope backlog_;            // before `output_`
  std::string output_;
  std::deque<Rope> shared_;  // behind `output_`
  size_t shared_bytes_ = 0;
  uint64_t bytes_in_ = 0;
  uint64_t bytes_out_ = 0;
};

}  // namespace cartwheel
