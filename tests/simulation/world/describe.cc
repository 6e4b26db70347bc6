#include "tests/simulation/world/describe.h"

#include <absl/strings/escaping.h>
#include <fmt/format.h>

#include "base/coding.h"
#include "cluster/messages/asked_key.h"
#include "cluster/messages/far_key.h"
#include "cluster/messages/messages.h"
#include "cluster/programs/in_place/batch_coding.h"
#include "cluster/programs/in_place/script_texts.h"
#include "cluster/quorum/writes/batched_put.h"
#include "commands/program_call.h"
#include "storage/collection/edit.h"

namespace cartwheel::sim {
namespace {

// Stories count nodes from 1.
std::string NumberOf(NodeId node) { return std::to_string(node / 0x1111111111111111ULL); }

}  // namespace

std::string Describer::Name(const Actor& actor) {
  auto [it, fresh] = names_.try_emplace(actor);
  if (fresh) {
    const int birth = births_of_node_[actor.node]++;
    it->second = NumberOf(actor.node);
    it->second +=
        birth < 26 ? std::string(1, static_cast<char>('a' + birth)) : "z" + std::to_string(birth);
  }
  return it->second;
}

std::string Describer::Of(const Dot& dot) {
  return Name(dot.actor) + ":" + std::to_string(dot.counter);
}

std::string Describer::Of(const CausalContext& context) {
  std::string text = "{";
  const auto append = [&](const std::string& part) {
    if (text.size() > 1) text += ' ';
    text += part;
  };
  for (const auto& entry : context.vector()) {
    append(Name(entry.actor) + ":" + (entry.counter > 1 ? "1-" : "") +
           std::to_string(entry.counter));
  }
  for (const DotRun& run : context.cloud()) {
    append(Of(Dot{run.actor, run.first}) +
           (run.last > run.first ? "-" + std::to_string(run.last) : ""));
  }
  return text + "}";
}

std::string Describer::Of(const Sibling& sibling) {
  const std::string what =
      sibling.kind == Kind::kTombstone ? "deleted" : std::string(sibling.bytes);
  return what + "(" + Of(sibling.dot) + ")";
}

std::string Describer::Of(const Object& object) {
  std::string text = Of(object.context);
  for (const Sibling& sibling : object.siblings) text += " " + Of(sibling);
  if (object.elements) text += Of(*object.elements);
  return text;
}

std::string Describer::Of(const Elements& elements) {
  std::string text;
  if (!elements.cover.empty()) text += " dead" + Of(elements.cover);
  if (!elements.sibling_cover.empty()) text += " dead-siblings" + Of(elements.sibling_cover);
  elements.ForEach([&](ElementKind kind, const ElementKey& key, const Element& element) {
    text += kind == ElementKind::kExpiry
                ? " expiry"
                : " " + absl::CHexEscape({key.rest.data(), key.rest.size()});
    for (const Entry& entry : element.entries) text += "(" + Of(entry.dot) + ")";
    if (!element.cover.empty()) text += "dead" + Of(element.cover);
  });
  return text;
}

namespace {

struct Words {
  Describer* describer;

  std::string Object(std::string_view encoded) const {
    if (Edit edit; edit.Decode(encoded)) return "edit " + describer->Of(edit.Delta());
    const auto object = DecodeObject(encoded);
    return object ? describer->Of(*object) : "?";
  }
  static std::string KeysIn(std::string_view keys, bool has_sums) {
    std::string text;
    for (Reader in(keys); in.ok() && !in.done();) {
      text += " " + std::string(AskedKey::Read(has_sums, &in).bytes);
    }
    return text;
  }
  std::string operator()(const SameRequest& m) const {
    return "same" + KeysIn(m.keys, m.has_sums) + "?";
  }
  std::string operator()(const SameResponse& m) const {
    return m.same.find('\0') == std::string_view::npos ? "has the same" : "differs";
  }
  std::string operator()(const LeaseRequest&) const { return "lease?"; }
  std::string operator()(const LeaseResponse&) const { return "grants a lease"; }
  std::string operator()(const RevokeRequest&) const { return "revoke a lease"; }
  std::string operator()(const RevokeResponse&) const { return "has revoked it"; }
  std::string operator()(const ValuesRequest& m) const {
    std::string text = "read";
    for (Reader in(m.keys); in.ok() && !in.done();) {
      const FarKey key = FarKey::Read(&in);
      text += (key.wants_hash ? " the hash of " : " ") + std::string(key.bytes);
    }
    return text;
  }
  std::string operator()(const ValuesResponse& m) const {
    std::string text = "has";
    for (Reader in(m.versions); in.ok() && !in.done();) {
      const FarVersion version = FarVersion::Read(&in);
      const char* const without_object = version.hash != 0 ? " a hash" : " nothing";
      text += version.object.empty() ? without_object : " " + Object(version.object);
    }
    return text;
  }
  std::string operator()(const ReadRequest& m) const {
    return (m.wants_hash ? "read the hash of " : "read ") + std::string(m.key);
  }
  std::string operator()(const ReadResponse& m) const {
    if (m.hash != 0) return "has a hash";
    switch (m.status) {
      case ReadStatus::kObject: return "has " + Object(m.object);
      case ReadStatus::kSame: return "has the same";
      case ReadStatus::kNothing: return "has nothing";
      default: return "cannot read";
    }
  }
  std::string operator()(const CompareRequest& m) const { return "compare " + std::string(m.key); }
  std::string operator()(const MintRequest& m) const {
    const std::string what = m.kind == Kind::kTombstone ? "(delete)" : std::string(m.bytes);
    return "mint " + std::string(m.key) + (m.plain ? " plain " : " ") +
           (m.attempt != 0 ? "again " : "") + what;
  }
  std::string operator()(const MintResponse& m) const {
    return m.status == MintStatus::kMinted ? "minted " + Object(m.object) : "refuses to mint";
  }
  std::string operator()(const MintsRequest& m) const {
    std::string text = "mint all of";
    for (Reader in(m.puts); in.ok() && !in.done();)
      text += " " + std::string(BatchedPut::Read(&in).key);
    return text;
  }
  std::string operator()(const MintsResponse& m) const {
    size_t count = 0;
    for (Reader in(m.heads); in.ok() && !in.done();) count += in.Bytes().empty() ? 0 : 1;
    return "minted " + std::to_string(count) + " of them";
  }
  std::string operator()(const MergeRequest& m) const {
    return "merge " + std::string(m.key) + " " + Object(m.object);
  }
  std::string operator()(const MergeResponse& m) const {
    if (!m.stored) return "cannot merge";
    return m.report.empty() ? "merged" : "merged, and reports what is not replaced";
  }
  std::string operator()(const ProgramRequest& m) const {
    ProgramCall call;
    std::string text = "program";
    if (!DecodeCall(m.call, &call)) return text;
    for (const ProgramCall::Command& command : call.commands) {
      for (const std::string_view word : command.words) text += " " + std::string(word);
    }
    return text;
  }
  std::string operator()(const ProgramResponse& m) const {
    return m.status == ProgramStatus::kDone ? "program done" : "program failed";
  }
  std::string operator()(const BatchRequest& m) const {
    std::string text = "batch of";
    CommandRun run;
    for (Reader in(TakeScriptTexts(m.commands, nullptr)); !in.done() && ReadCommand(&in, &run);) {
      if (run.commands.size() > 1) text += ';';
      run.ForEachPart(run.commands.back(), [&text](const CommandRow&, CommandRun::Words words) {
        for (const std::string_view word : words) text.append(" ").append(word);
      });
    }
    return text;
  }
  std::string operator()(const BatchResponse& m) const {
    std::string text = "batch done:";
    for (Reader in(m.replies); in.ok() && !in.done();)
      text += " " + std::to_string(ReadReply(&in).index);
    return text;
  }
  std::string operator()(const ConfirmRequest& m) const {
    return "confirm" + KeysIn(m.keys, m.has_sums);
  }
  std::string operator()(const ConfirmResponse& m) const {
    std::string text = m.behind ? "is behind," : "";
    text += m.objects.empty() ? "confirmed" : "knows more:";
    for (Reader in(m.objects); in.ok() && !in.done();) {
      in.Varint();
      text += " " + Object(in.Bytes());
    }
    return text;
  }
  std::string operator()(const WritesRequest& m) const {
    std::string text = "writes";
    for (Reader in(m.writes); in.ok() && !in.done();) {
      in.Varint();
      text += " " + std::string(in.Bytes());
      text += " " + Object(in.Raw(in.Fixed32()));
    }
    return text;
  }
  std::string operator()(const DutyNotice& m) const {
    return m.off_duty ? "goes off duty" : "comes on duty";
  }
  std::string operator()(const DutyHeard&) const { return "duty heard"; }
  std::string operator()(const TicketWake& m) const {
    return "wake ticket " + std::to_string(m.ticket);
  }
  std::string operator()(const VoteRequest& m) const {
    return (m.transaction.id != 0 ? "promise" + Named(m.transaction.id)
            : m.only_claims       ? "claim"
                                  : "vote") +
           Keys(m.bases) +
           (m.writes.empty() ? "" : ": " + (*this)(WritesRequest{.stamp = {}, .writes = m.writes}));
  }
  std::string operator()(const VoteResponse& m) const {
    constexpr const char* kVotes[] = {"yes", "unseen", "held", "denied", "unable", "broken"};
    return std::string("voted: ") + kVotes[static_cast<int>(m.vote)] +
           (m.lacked.empty() ? "" : ", lacks a base");
  }
  std::string operator()(const HandedRound& m) const {
    return "handed on: " + (*this)(WritesRequest{.stamp = {}, .writes = m.writes});
  }
  std::string operator()(const PrepareRequest& m) const {
    return "prepare" + Named(m.transaction.id);
  }
  std::string operator()(const PrepareResponse& m) const {
    constexpr const char* kStates[] = {"prepared",  "under way", "stored", "unstored",
                                       "again",     "taken",     "apart",  "full",
                                       "scattered", "busy",      "failed"};
    return kStates[static_cast<int>(m.status)] + Named(m.transaction);
  }
  std::string operator()(const TransactionWord& m) const {
    constexpr const char* kWords[] = {"goes on", "commit?",  "abort?",  "committed",
                                      "aborted", "released", "stored?", "delivered"};
    return kWords[static_cast<int>(m.word)] + Named(m.transaction);
  }
  std::string operator()(const TransactionVerdict& m) const {
    return (m.has_stored ? "has stored" : m.commits ? "commit!" : "abort!") + Named(m.transaction);
  }
  static std::string Named(uint64_t transaction) {
    return " T" + std::to_string(transaction % 1'000'000);
  }
  static std::string Keys(std::string_view bases) {
    std::string keys;
    for (Reader in(bases); in.ok() && !in.done();)
      keys.append(" ").append(BaseOfKey::Read(&in).key);
    return keys;
  }
  std::string operator()(const PopsSettled&) const { return "pops settled"; }
  std::string operator()(const SilenceRequest&) const { return "is it silent?"; }
  std::string operator()(const SilenceResponse& m) const {
    return "silent for " + std::to_string(m.silent_us) + " us";
  }
  std::string operator()(const ReachRequest& m) const {
    return "hearsay: do you hear " + NumberOf(m.node) + "?";
  }
  std::string operator()(const ReachResponse& m) const {
    return (m.hears ? "hearsay: hears " : "hearsay: does not hear ") + NumberOf(m.node);
  }
  std::string operator()(const TicketReturn& m) const {
    return "return ticket " + std::to_string(m.ticket);
  }
  std::string operator()(const TicketsRequest& m) const {
    return m.listed ? "renew tickets" : "same tickets?";
  }
  std::string operator()(const TicketsResponse& m) const {
    return m.same ? "tickets" : "other tickets";
  }
  // placement.counter.node, and for a serial #number
  static std::string Of(const HomeBallot& ballot) {
    return fmt::format("{}.{}.{}", ballot.placement, ballot.counter, NumberOf(ballot.node));
  }
  static std::string Of(const Serial& serial) {
    return fmt::format("{}#{}", Of(serial.ballot), serial.number);
  }
  std::string operator()(const SerialRequest& m) const {
    return fmt::format("db{} {} {}", m.name.db, m.stands ? "vote for" : "serial? promised",
                       Of(m.promise));
  }
  std::string operator()(const SerialResponse& m) const {
    return fmt::format("db{} serial {} promised {} recovery {}{}{}", m.name.db, Of(m.serial),
                       Of(m.promise), static_cast<int>(m.recovery),
                       m.hears_home ? ", hears home" : "", m.is_unwilling ? ", unwilling" : "") +
           (m.is_doubtful ? ", doubtful" : "") + (m.remains == Remains::kPart ? ", partial" : "");
  }
  std::string operator()(const FeedRequest& m) const {
    std::string text = fmt::format("db{} feed {} beat {} chosen {}", m.name.db, Of(m.ballot),
                                   m.beat, Of(m.chosen));
    if (m.kind == FeedRequest::Kind::kBeat) return text;
    constexpr std::string_view kKinds[] = {"beat", "batch", "copy", "bundle"};
    return fmt::format("{} {} {} after {}", text, kKinds[static_cast<size_t>(m.kind)], Of(m.serial),
                       Of(m.previous));
  }
  std::string operator()(const FeedResponse& m) const {
    return fmt::format("db{} fed {} beat {} received {} stored {}{}", m.name.db, Of(m.promise),
                       m.beat, Of(m.received), m.stored, m.counts ? "" : ", does not count");
  }
  std::string operator()(const CallsRequest& m) const {
    return fmt::format("db{} calls {}+{} of {} for {} run {} floor {} receipt {} settled {}",
                       m.name.db, m.first, m.count, NumberOf(m.coordinator), Of(m.ballot),
                       m.marks.run, m.marks.call, m.marks.receipt, m.marks.settled);
  }
  std::string operator()(const CallsResponse& m) const {
    return fmt::format("db{} receipt {} of {} at {} run {} lacks {}{}", m.name.db, m.receipt,
                       NumberOf(m.coordinator), Of(m.serial), m.run, m.lacks,
                       m.is_early ? ", early" : "");
  }
  std::string operator()(const PieceRequest& m) const {
    return fmt::format("db{} piece from {:x} depth {}?", m.name.db, m.from.high, m.depth);
  }
  std::string operator()(const PieceResponse& m) const {
    return fmt::format("db{} piece at {} of {} bytes{}", m.name.db, Of(m.serial), m.piece.size(),
                       m.is_last ? ", the last" : "");
  }
  std::string operator()(const SwitchRequest& m) const {
    return fmt::format("db{} switch step {} in epoch {}", m.db, static_cast<int>(m.step), m.epoch);
  }
  std::string operator()(const SwitchResponse& m) const {
    return fmt::format("db{} switch step {}: {}", m.db, m.is_done ? "done" : "goes on", m.figure);
  }
  std::string operator()(const SiteWrites& m) const {
    return fmt::format("site writes {} of {} bytes", m.request, m.writes.size());
  }
  std::string operator()(const SiteStored& m) const {
    return fmt::format("site has stored {}", m.request);
  }
  std::string operator()(const SiteMarks& m) const {
    return fmt::format("marks for site {} of epoch {}", m.site, m.began_epoch);
  }
  std::string operator()(const DrainReport& m) const {
    return fmt::format("drain of epoch {} at stage {}", m.epoch, static_cast<int>(m.stage));
  }
  // The messages that a story about a key does not describe.
  template <typename Other>
  std::string operator()(const Other&) const {
    return "message " + std::to_string(Other::kType);
  }
};

}  // namespace

std::string Describer::OfFrame(std::span<const std::string_view> fields) {
  std::string text;
  const Decoding decoding =
      DecodeData(fields, [&](const auto& message) { text = Words{this}(message); });
  return decoding == Decoding::kDone ? text : "control " + std::to_string(FrameType(fields));
}

}  // namespace cartwheel::sim
