#include "cluster/messages/script_messages.h"

#include "cluster/messages/message_coding.h"

namespace cartwheel {
namespace {

using namespace coding;  // NOLINT: how messages are written

constexpr auto kLastScriptKind = static_cast<uint64_t>(ScriptKind::kFunction);

}  // namespace

void Encode(const ScriptsRequest& m, std::string* out) {
  AppendFrame(Head(m.kType).Number(m.request).Number(m.epoch).Number(static_cast<uint64_t>(m.kill)),
              {}, out);
}
void Encode(const ScriptsResponse& m, std::string* out) {
  std::string words;
  for (const std::string& word : m.oldest.words) PutBytes(&words, word);
  AppendFrame(Head(m.kType)
                  .Number(m.request)
                  .Number(m.killed ? 1 : 0)
                  .Number(static_cast<uint64_t>(m.oldest.kind))
                  .Number(m.oldest.is_busy ? 1 : 0)
                  .Number(Unsigned(m.oldest.duration_us)),
              {m.oldest.name, words}, out);
}

bool Decode(Fields fields, ScriptsRequest* m) {
  FrameReader in(fields);
  m->request = in.Number();
  m->epoch = in.Number();
  m->kill = in.Small<ScriptKind>(kLastScriptKind);
  return in.ok();
}
bool Decode(Fields fields, ScriptsResponse* m) {
  FrameReader in(fields);
  m->request = in.Number();
  m->killed = in.Flag();
  m->oldest.kind = in.Small<ScriptKind>(kLastScriptKind);
  m->oldest.is_busy = in.Flag();
  m->oldest.duration_us = in.Small<int64_t>(kLongestRunUs);
  m->oldest.name = in.Field();
  Reader words(in.Key());  // a key's bound is enough for them
  while (in.ok() && words.ok() && !words.done()) m->oldest.words.emplace_back(words.Bytes());
  return in.ok() && words.ok();
}

}  // namespace cartwheel
