#include "cluster/messages/search_messages.h"

#include "cluster/messages/message_coding.h"

namespace cartwheel {
namespace coding {

bool Layout(auto& frame, Is<MatchesRequest> auto& m) {
  return frame.Number(m.request).Number(m.epoch).End(m.question);
}

bool Layout(auto& frame, Is<MatchesResponse> auto& m) {
  return frame.Number(m.request).Number(m.status, MatchesStatus::kTooLarge).End(m.matches);
}

bool Layout(auto& frame, Is<IndexesNotice> auto& m) {
  return frame.Number(m.epoch).Fixed(m.version).End();
}

}  // namespace coding

template struct Codec<MatchesRequest>;
template struct Codec<MatchesResponse>;
template struct Codec<IndexesNotice>;

}  // namespace cartwheel
