#include "server/session/sessions.h"

#include <iterator>
#include <vector>

namespace cartwheel {

Session* Sessions::Find(uint64_t id) const {
  const auto found = by_id_.find(id);
  return found != by_id_.end() ? found->second : nullptr;
}

int64_t Sessions::Close(Session* current, const std::function<bool(Session&)>& fits) {
  std::vector<Session*> chosen;
  for (const auto& [id, session] : by_id_) {
    if (fits(*session)) chosen.push_back(session);
  }
  for (Session* const session : chosen) {
    if (current != nullptr && session == current) {
      session->close_after_reply = true;
    } else {
      close_(session->id);
    }
  }
  return std::ssize(chosen);
}

}  // namespace cartwheel
