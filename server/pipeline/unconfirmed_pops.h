// UnconfirmedPops: the elements that blocking commands have popped for a client that may be gone.
// If their replies never reach the client, the elements go back. The loop's thread only.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/execution/server.h"

namespace cartwheel {

class UnconfirmedPops {
 public:
  // The client has closed its side, or the connection closes. Replies may not reach it any more.
  void DoubtClient() { doubts_client_ = true; }
  // For a connection whose end the loop may learn late. Each pop asks first.
  void DoubtClientIf(std::function<bool()> has_hung_up) { has_hung_up_ = std::move(has_hung_up); }
  bool DoubtsClient();
  // A blocking call has this reply. It counts only while the client is in doubt.
  void Note(std::string_view call, std::string_view reply);
  bool empty() const { return put_backs_.empty(); }
  // The stream has the replies so far, and gets no more.
  void NoteWritten() { written_ = std::ssize(put_backs_); }
  // The client has received those.
  void ConfirmWritten() {
    put_backs_.erase(put_backs_.begin(), put_backs_.begin() + std::exchange(written_, 0));
  }
  // The connection ends, so the elements go back to their keys.
  void PutBack(Server* server);

 private:
  bool doubts_client_ = false;
  std::ptrdiff_t written_ = 0;
  std::function<bool()> has_hung_up_;
  std::vector<std::string> put_backs_;  // encoded calls that undo the pops
};

}  // namespace cartwheel
