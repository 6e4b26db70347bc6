#include "server/connections/large_inputs.h"

#include <algorithm>

namespace cartwheel {
namespace {

constexpr size_t kLargeBytes = 256 << 10;
// A command that is not answered by then waits for something else, such as a blocking pop.
constexpr int64_t kAnswerUs = 1'000'000;

// The time to send a command: 50 ms, and 20 ms for each megabyte.
int64_t SendingUs(size_t bytes) { return 50'000 + static_cast<int64_t>(bytes / 50); }

}  // namespace

void LargeInputs::Note(Client* client) {
  if (!server_->options.BoundsWrites() || client->reading == Client::Reading::kWaits) return;
  const bool is_large = client->awaited_bytes() >= kLargeBytes;
  if (!is_large && client->reading != Client::Reading::kAdmitted) return;
  const auto own = std::ranges::find(admitted_, client, &Admission::client);
  if (own != admitted_.end() && own->command == client->commands_read()) return;
  if (is_large) {
    client->Wait();
    waiting_.push_back(client);
  } else {
    client->reading = Client::Reading::kLittle;  // its next command may be large, too
  }
}

uint64_t LargeInputs::AdmittedBytes() {
  uint64_t sum = 0;
  std::erase_if(admitted_, [&](const Admission& admission) {
    const Client& client = *admission.client;
    const bool is_coming = admission.command == client.commands_read();
    const int64_t late_us = server_->now.mono_us - admission.until_us;
    if (is_coming && late_us < 0) sum += client.awaited_bytes();
    if (late_us < kAnswerUs) sum += client.call_bytes();
    return !is_coming && client.call_bytes() < kLargeBytes;
  });
  return sum;
}

void LargeInputs::Admit(const std::function<void(Client*)>& wake) {
  if (!has_room_) return;
  for (uint64_t bytes = AdmittedBytes(); !waiting_.empty(); waiting_.pop_front()) {
    Client* const client = waiting_.front();
    const size_t awaited = client->awaited_bytes();
    if (bytes >= kLargeBytes && bytes + awaited > server_->options.MostWriteBytes()) return;
    bytes += awaited;
    std::erase_if(admitted_, [client](const Admission& old) { return old.client == client; });
    admitted_.push_back(
        {client, client->commands_read(), server_->now.mono_us + SendingUs(awaited)});
    client->reading = Client::Reading::kAdmitted;
    wake(client);
  }
}

void LargeInputs::Forget(Client* client) {
  std::erase_if(admitted_, [client](const Admission& old) { return old.client == client; });
  std::erase(waiting_, client);
}

}  // namespace cartwheel
