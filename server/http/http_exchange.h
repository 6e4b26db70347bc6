// HttpExchange: one connection of the HTTP port, which carries one request and its response. The
// response is either whole at once, or relayed. A relay passes the request's body into another
// socket, and returns all that comes from there until that closes. It reads from one side only
// while the other takes the bytes, so it holds little memory. The loop's thread only.
#pragma once

#include <uv.h>

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <variant>

#include "io/network/stream.h"
#include "server/http/http_request.h"

namespace cartwheel {

// Takes a response that comes in a later turn. The exchange sets this function and owns it, so the
// handler keeps only a weak pointer.
using HttpResponder = std::function<void(HttpResponse)>;
// It has a socket, which the exchange then owns, or a responder.
struct HttpRelay {
  int socket = -1;
  std::string_view type;
  std::shared_ptr<HttpResponder> responder = nullptr;
};
using HttpAnswer = std::variant<HttpResponse, HttpRelay>;
using HttpHandler = std::function<HttpAnswer(const HttpRequest&)>;

class HttpExchange {
 public:
  static constexpr uint64_t kHeadMs = 5'000;
  // For a responder. Then the response is a 504.
  static constexpr uint64_t kUpstreamMs = 5'000;
  static constexpr uint64_t kWholeMs = 60'000;

  // The handler outlives this. After `closed`, the owner may destroy the exchange.
  HttpExchange(uv_loop_t* loop, const HttpHandler* handler,
               std::function<void(HttpExchange*)> closed);

  // The owner accepts the connection into the stream, and describes it in the request.
  NetStream& stream() { return browser_.stream; }
  HttpRequest& request() { return reader_.request(); }
  void Start();
  void CloseIfLate();
  void Close();
  bool closing() const { return browser_.stream.closing(); }
  bool relays() const { return inner_.has_value() || relay_.responder != nullptr; }

 private:
  // One of the two sockets. The inner one is a Unix socket.
  class Side final : NetStream::Owner {
   public:
    Side(HttpExchange* exchange, bool is_inner);
    // Queues the bytes behind those that wait.
    void Write(std::string bytes);
    bool is_drained() const { return waiting_.empty() && !stream.busy(); }

    NetStream stream;
    bool is_closed = false;

   private:
    std::span<char> Room() override { return room_; }
    void OnRead(std::string_view bytes) override;
    void OnReadEnd(int error) override;
    void OnWritten(int error) override;
    void OnClosed() override;
    void Flush();

    HttpExchange& exchange_;
    const bool is_inner_;
    std::string waiting_;
    bool is_broken_ = false;
    std::array<char, 8 << 10> room_;
  };
  enum class Phase : uint8_t { kHead, kWait, kRelay, kAnswered };

  void OnBrowserBytes(std::string_view bytes);
  void Answer();
  void Respond(HttpResponse response);
  void AwaitResponse();
  void BeginRelay();
  void OnInnerBytes(std::string_view bytes);
  void OnInnerEnd();
  // Closes when all is written, and otherwise reads as far as there is room.
  void GoOn();

  uv_loop_t* loop_;
  const HttpHandler& handler_;
  std::function<void(HttpExchange*)> closed_;
  uint64_t deadline_ms_;
  Phase phase_ = Phase::kHead;
  HttpReader reader_;
  uint64_t body_left_ = 0;
  bool input_ended_ = false;
  HttpRelay relay_;
  Side browser_;
  std::optional<Side> inner_;
};

}  // namespace cartwheel
