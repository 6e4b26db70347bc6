#include "server/execution/replies.h"

#include <fmt/format.h>

#include <utility>
#include <vector>

#include "base/text.h"

namespace cartwheel {
void ReplyPutOk(Call& call, Answer& answer) {
  if (call.Expect<PutAnswer>(answer) != nullptr) call.Reply().Ok();
}

void ReplyDone(Call& call, Answer& answer) {
  if (call.Expect<Done>(answer) != nullptr) call.Reply().Ok();
}

void ReplyDecided(Call& call, Answer& answer) {
  if (const auto* quorum = std::get_if<NoQuorum>(&answer.result)) {
    return call.Error(fmt::format(
        "NOQUORUM a change of the ring needs {} members, {} answered (it may still be decided): "
        "start the others, or {}",
        quorum->needed, quorum->answered,
        call.server().node->cluster().whole_state().has_several_sites()
            ? "mend the link. To go on without a silent site, send DYN.SITES AWAY with FORCE, on "
              "one side only"
            : "take lost ones out with DYN.REMOVE and FORCE"));
  }
  ReplyDone(call, answer);
}

View ViewOf(const Call& call) { return call.ViewOf(call.db()); }

bool HoldsCollection(const Call& call, const ReadAnswer& read) {
  if (!read.object.elements) return false;
  const KeyType type = TypeOf(read.object, ViewOf(call));
  return type != KeyType::kNone && type != KeyType::kString;
}

const Sibling* NewestOf(Call& call, const ReadAnswer& read) {
  const Sibling* newest = read.object.Newest(ViewOf(call));
  ServerCounters& counters = call.server().counters;
  ++(newest != nullptr ? counters.keyspace_hits : counters.keyspace_misses);
  return newest;
}

void ReplyWrongWords(Call& call) {
  call.Error("ERR unknown subcommand or wrong number of arguments for '" +
             std::string(Shown(call.arg(1))) + "'. Try " +
             UpperCase(call.command().container->name) + " HELP.");
}

std::string WaitsForRing(const Node& node) {
  return "LOADING Cartwheel is waiting for its ring" +
         (node.cluster().HasData() ? "" : ": " + node.status().JudgeHealth().why_not_serving);
}

bool RingKnown(Call& call) {
  if (call.server().node->cluster().serves()) return true;
  Answer answer;
  answer.result = Loading{};
  call.ReplyFailure(answer);
  return false;
}

}  // namespace cartwheel
