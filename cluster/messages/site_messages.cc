#include "cluster/messages/site_messages.h"

#include "cluster/messages/message_coding.h"

namespace cartwheel {
namespace coding {

bool Layout(auto& frame, Is<SiteWrites> auto& m) {
  return frame.Number(m.request).Number(m.epoch).Sent(m.stamp).Flags(m.is_compressed).End(m.writes);
}

bool Layout(auto& frame, Is<SiteStored> auto& m) { return frame.Number(m.request).End(); }

bool Layout(auto& frame, Is<SiteQuestion> auto& m) {
  return frame.Number(m.request).Number(m.epoch).Number(m.level, TreeLevel::kLeaf).End(m.entries);
}

bool Layout(auto& frame, Is<SiteAnswer> auto& m) { return frame.Number(m.request).End(m.verdicts); }

bool Layout(auto& frame, Is<SiteMarks> auto& m) {
  return frame.Number(m.epoch)
      .Number(m.site)
      .Number(m.began_ms, kLongestRunUs)
      .Number(m.began_epoch)
      .End(m.partitions);
}

bool Layout(auto& frame, Is<SitesRequest> auto& m) {
  frame.Number(m.request).Number(m.epoch).Sent(m.since).Number(m.sites).Number(m.db);
  if (frame.GoesOn(m.has_keys)) frame.Flags(m.has_keys, m.is_unchanged);
  return m.has_keys ? frame.End(m.keys) : frame.End();
}

bool Layout(auto& frame, Is<SitesResponse> auto& m) {
  return frame.Number(m.request).Number(m.sites).End();
}

bool Layout(auto& frame, Is<BirthRequest> auto& m) {
  return frame.Fixed(m.request).Number(m.epoch).End();
}

bool Layout(auto& frame, Is<BirthResponse> auto& m) {
  return frame.Fixed(m.request).Number(m.birth).End();
}

bool Layout(auto& frame, Is<HomeCall> auto& m) {
  return frame.Number(m.request).Number(m.epoch).Sent(m.stamp).End(m.operation, m.bytes);
}

bool Layout(auto& frame, Is<HomeAnswer> auto& m) {
  return frame.Number(m.request)
      .Number(m.status, HomeAnswer::Status::kUnknown)
      .Number(m.moved_in)
      .End(m.result);
}

bool Layout(auto& frame, Is<HomeRenewal> auto& m) { return frame.Number(m.epoch).End(m.calls); }

bool Layout(auto& frame, Is<DrainReport> auto& m) {
  return frame.Number(m.epoch).Number(m.stage, DrainReport::Stage::kDrained).End();
}

bool Layout(auto& frame, Is<SiteFull> auto& m) { return frame.Number(m.request).End(); }

bool Layout(auto& frame, Is<StopNotice> auto& m) {
  return frame.Number(m.request).Number(m.epoch).End();
}

bool Layout(auto& frame, Is<StopHeard> auto& m) { return frame.Number(m.request).End(); }

bool Layout(auto& frame, Is<SiteProgress> auto& m) {
  return frame.Number(m.epoch)
      .Sent(m.stamp)
      .Number(m.site)
      .Flags(m.owes)
      .Number(m.own_ms, kLongestRunUs)
      .Number(m.sent_ms, kLongestRunUs)
      .Number(m.received_ms, kLongestRunUs)
      .Number(m.unheard)
      .End(m.lacking);
}

}  // namespace coding

template struct Codec<SiteWrites>;
template struct Codec<SiteStored>;
template struct Codec<SiteQuestion>;
template struct Codec<SiteAnswer>;
template struct Codec<SiteMarks>;
template struct Codec<SitesRequest>;
template struct Codec<SitesResponse>;
template struct Codec<BirthRequest>;
template struct Codec<BirthResponse>;
template struct Codec<HomeCall>;
template struct Codec<HomeAnswer>;
template struct Codec<HomeRenewal>;
template struct Codec<DrainReport>;
template struct Codec<SiteFull>;
template struct Codec<StopNotice>;
template struct Codec<StopHeard>;
template struct Codec<SiteProgress>;

}  // namespace cartwheel
