#include "cluster/messages/script_messages.h"

#include "cluster/messages/message_coding.h"

namespace cartwheel {
namespace coding {
namespace {

std::string PackScriptWords(const std::vector<std::string>& words) {
  std::string bytes;
  for (const std::string& word : words) PutBytes(&bytes, word);
  return bytes;
}

bool UnpackScriptWords(std::string_view bytes, std::vector<std::string>* words) {
  if (!IsKey(bytes)) return false;  // a key's bound is enough for them
  Reader in(bytes);
  while (in.ok() && !in.done()) words->emplace_back(in.Bytes());
  return in.ok();
}

}  // namespace

bool Layout(auto& frame, Is<ScriptsRequest> auto& m) {
  frame.Number(m.request).Number(m.epoch).Number(m.kill, ScriptKind::kFunction);
  if (frame.GoesOn(m.libraries_changed)) frame.Flags(m.libraries_changed);
  return frame.End();
}

bool Layout(auto& frame, Is<ScriptsResponse> auto& m) {
  return frame.Number(m.request)
      .Flags(m.killed)
      .Number(m.oldest.kind, ScriptKind::kFunction)
      .Flags(m.oldest.is_busy)
      .Micros(m.oldest.duration_us)
      .End(m.oldest.name, Packed(m.oldest.words, PackScriptWords, UnpackScriptWords));
}

}  // namespace coding

template struct Codec<ScriptsRequest>;
template struct Codec<ScriptsResponse>;

}  // namespace cartwheel
