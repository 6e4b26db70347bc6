#include "commands/collections/put_back.h"

#include <algorithm>
#include <vector>

#include "base/decimal.h"
#include "commands/collections/list.h"
#include "commands/programs.h"
#include "protocol/reply_parser.h"

namespace cartwheel {
namespace {

// The command that undoes the call, or empty if the call takes nothing away.
std::string_view OppositeOf(const ProgramCall& call) {
  if (call.transaction) return {};
  const auto& words = call.commands[0].words;
  const std::string_view name = call.commands[0].row->name;
  if (name == "blpop") return "lpush";
  if (name == "brpop") return "rpush";
  if (name.starts_with("bz")) return "zadd";
  if (name != "blmpop") return {};
  // timeout numkeys key ... LEFT|RIGHT
  const uint64_t keys = ParseUnsigned(words[2]).value_or(0);
  if (keys >= words.size() - 3) return {};
  return ParseListEnd(words[3 + keys]) == ListEnd::kLeft ? "lpush" : "rpush";
}

void CollectTexts(const Reply& reply, std::vector<std::string_view>* texts) {
  if (reply.type == Reply::Type::kBulk || reply.type == Reply::Type::kDouble)
    texts->push_back(reply.text);
  for (const Reply& element : reply.elements) CollectTexts(element, texts);
}

}  // namespace

bool TakesElementsAway(std::string_view call) {
  ProgramCall pop;
  return DecodeCall(call, &pop) && TakesElementsAway(pop);
}

bool TakesElementsAway(const ProgramCall& call) { return !OppositeOf(call).empty(); }

std::string CallThatPutsBack(std::string_view call, std::string_view reply) {
  ProgramCall pop;
  Reply parsed;
  ReplyParser parser;
  parser.Feed(reply);
  if (!DecodeCall(call, &pop) || parser.Next(&parsed) != ReplyParser::Outcome::kReply) return {};
  // The key, and then each element, with its score if it has one.
  std::vector<std::string_view> texts;
  CollectTexts(parsed, &texts);
  const std::string_view name = OppositeOf(pop);
  if (name.empty() || texts.size() < 2) return {};

  // ZADD gets no NX. It must also write on a copy that missed the pop and still has the member.
  ProgramCall push;
  push.commands.push_back({pop.commands[0].db, FindProgram(name), {name, texts[0]}});
  auto& words = push.commands[0].words;
  // Backwards: the first element returns to the end of its list, and a score precedes its member.
  words.insert(words.end(), texts.rbegin(), texts.rend() - 1);
  std::string bytes;
  EncodeCall(push, &bytes);
  return bytes;
}

}  // namespace cartwheel
