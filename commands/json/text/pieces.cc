#include "commands/json/text/pieces.h"

#include <string>

#include "commands/json/text/compact.h"
#include "commands/json/text/scan.h"

namespace cartwheel {
namespace {

// Cuts each run of digits to two. The grammar stays right or wrong, and each number is in range.
std::string WithShortNumbers(std::string_view text) {
  std::string shorter;
  size_t digits = 0;
  for (size_t at = 0; at < text.size();) {
    const size_t end = text[at] == '"' ? EndOfJsonString(text, at) : at + 1;
    digits = IsJsonDigit(text[at]) ? digits + 1 : 0;
    if (digits <= 2) shorter.append(text, at, end - at);
    at = end;
  }
  return shorter;
}

bool CheckJsonPiece(std::string_view piece) {
  return !piece.empty() && (HasJsonGrammar(piece) || HasJsonGrammar(WithShortNumbers(piece)));
}

// `open` has the brackets that are open at the cut.
std::string StartOfJsonPiece(std::string_view open) {
  std::string start;
  for (const char bracket : open) start += bracket == '[' ? "[" : R"({"":)";
  return start + "0";
}

std::string EndOfJsonPiece(std::string_view open) {
  std::string end = open.back() == '[' ? ",0" : R"(,"":0)";
  for (; !open.empty(); open.remove_suffix(1)) end += open.back() == '[' ? ']' : '}';
  return end;
}

}  // namespace

bool CheckJsonInPieces(std::string_view text, WorkMeter* meter, size_t piece_bytes) {
  if (text.size() <= piece_bytes) return CheckJsonPiece(text);
  // A right text has fewer tokens between two commas.
  constexpr size_t kMostTokens = 8 * kMostJsonDepth;
  std::string open;
  std::string piece;
  size_t begin = 0;
  size_t tokens = 0;
  for (size_t at = 0; at < text.size(); ++at) {
    const char byte = text[at];
    if (byte == ' ' || byte == '\n' || byte == '\t' || byte == '\r') continue;
    if (at > 0 && IsJsonDigit(byte) && IsJsonDigit(text[at - 1])) continue;
    if (++tokens > kMostTokens) return false;
    if (byte == '"') at = EndOfJsonString(text, at) - 1;
    if (byte == '[' || byte == '{') open.push_back(byte);
    if (open.size() > kMostJsonDepth) return false;
    if (open.empty()) continue;
    if (byte == ']' || byte == '}') open.pop_back();
    if (byte != ',') continue;
    tokens = 0;
    if (at - begin < piece_bytes) continue;
    piece.append(text, begin, at - begin).append(EndOfJsonPiece(open));
    if (!CheckJsonPiece(piece)) return false;
    Spend(meter, 2 * kJsonByteWork * piece.size());
    piece = StartOfJsonPiece(open);
    begin = at;
  }
  return CheckJsonPiece(begin == 0 ? text : piece.append(text, begin));
}

}  // namespace cartwheel
