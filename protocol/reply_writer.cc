#include "protocol/reply_writer.h"

#include <algorithm>
#include <charconv>

#include "base/check.h"
#include "base/memory_budgets.h"
#include "protocol/double_text.h"

namespace cartwheel {
namespace {

// From this size on, reserve room for the final CR LF too. Growing later would copy the bulk.
constexpr size_t kLargeBulk = 64 << 10;

// A reply has 1 GiB at most. Doubling could pass that by far, and would copy it once more. So a
// reply that outgrows kHugeReply gets all its room at once.
constexpr size_t kHugeReply = 256 << 20;

[[gnu::noinline]] void MakeRoom(size_t bytes, std::string* out) {
  constexpr size_t kFramingBytes = 32;
  if (out->size() + bytes + kFramingBytes <= out->capacity()) return;
  const size_t wanted = out->size() + bytes + kLargeBulk;
  out->reserve(out->capacity() > kHugeReply ? std::max(wanted, kLargestReplyBytes) : wanted);
}

// One type byte, a number and CR LF.
void AppendNumberLine(char type, int64_t number, std::string* out) {
  char line[24];
  line[0] = type;
  char* end = std::to_chars(line + 1, line + sizeof(line) - 2, number).ptr;
  *end++ = '\r';
  *end++ = '\n';
  out->append(line, static_cast<size_t>(end - line));
}

void AppendLength(char type, size_t length, std::string* out) {
  AppendNumberLine(type, static_cast<int64_t>(length), out);
}

// The elements of a collection are mostly short, and one append costs less than three.
constexpr size_t kShortBulk = 99;
void AppendShortBulk(std::string_view bytes, std::string* out) {
  char line[kShortBulk + sizeof("$99\r\n\r\n")];
  char* end = line;
  *end++ = '$';
  if (bytes.size() >= 10) *end++ = static_cast<char>('0' + bytes.size() / 10);
  *end++ = static_cast<char>('0' + bytes.size() % 10);
  *end++ = '\r';
  *end++ = '\n';
  end += bytes.copy(end, bytes.size());
  *end++ = '\r';
  *end++ = '\n';
  out->append(line, static_cast<size_t>(end - line));
}

[[gnu::flatten]] void AppendBulk(std::string_view bytes, std::string* out) {
  if (bytes.size() >= kLargeBulk || out->capacity() > kHugeReply) MakeRoom(bytes.size(), out);
  if (bytes.size() <= kShortBulk) return AppendShortBulk(bytes, out);
  AppendLength('$', bytes.size(), out);
  out->append(bytes);
  out->append("\r\n");
}

}  // namespace

void ReplyWriter::Simple(std::string_view text) {
  out_->push_back('+');
  out_->append(text);
  out_->append("\r\n");
}

void ReplyWriter::Error(std::string_view line) {
  out_->push_back('-');
  for (const char c : line) out_->push_back(c == '\r' || c == '\n' ? ' ' : c);
  out_->append("\r\n");
}

void ReplyWriter::Integer(int64_t value) { AppendNumberLine(':', value, out_); }

void ReplyWriter::Bulk(std::string_view bytes) { AppendBulk(bytes, out_); }

void ReplyWriter::Bulk(std::string_view bytes, WorkMeter* meter) {
  if (bytes.size() < kLargeBulk) return Bulk(bytes);
  MakeRoom(bytes.size(), out_);
  AppendLength('$', bytes.size(), out_);
  AppendMetered(meter, bytes, out_);
  out_->append("\r\n");
}

void ReplyWriter::BeginBulk(size_t bytes) {
  Reserve(bytes);
  AppendLength('$', bytes, out_);
}

void ReplyWriter::Reserve(size_t bytes) {
  if (bytes >= kLargeBulk) MakeRoom(bytes, out_);
}

void ReplyWriter::Encoded(std::string&& reply) {
  if (out_->empty() && reply.size() >= kLargeBulk) {
    out_->swap(reply);
  } else {
    out_->append(reply);
  }
}

void ReplyWriter::Verbatim(std::string_view format, std::string_view text) {
  if (version_ == Resp::k2) return Bulk(text);
  CHECK(format.size() == 3);
  AppendLength('=', format.size() + 1 + text.size(), out_);
  out_->append(format);
  out_->push_back(':');
  out_->append(text);
  out_->append("\r\n");
}

void ReplyWriter::Null() { out_->append(version_ == Resp::k2 ? "$-1\r\n" : "_\r\n"); }

void ReplyWriter::NullArray() { out_->append(version_ == Resp::k2 ? "*-1\r\n" : "_\r\n"); }

void ReplyWriter::Boolean(bool value) {
  if (version_ == Resp::k2) return Integer(value ? 1 : 0);
  out_->append(value ? "#t\r\n" : "#f\r\n");
}

void ReplyWriter::Double(double value) { Double(FormatDouble(value)); }

void ReplyWriter::Double(std::string_view text) {
  if (version_ == Resp::k2) return Bulk(text);
  out_->push_back(',');
  out_->append(text);
  out_->append("\r\n");
}

void ReplyWriter::BigNumber(std::string_view digits) {
  if (version_ == Resp::k2) return Bulk(digits);
  out_->push_back('(');
  out_->append(digits);
  out_->append("\r\n");
}

void ReplyWriter::Array(size_t count) { AppendLength('*', count, out_); }

void ReplyWriter::Map(size_t pairs) {
  if (version_ == Resp::k2) return Array(2 * pairs);
  AppendLength('%', pairs, out_);
}

void ReplyWriter::Set(size_t count) { AppendLength(version_ == Resp::k2 ? '*' : '~', count, out_); }

void ReplyWriter::Push(size_t count) {
  AppendLength(version_ == Resp::k2 ? '*' : '>', count, out_);
}

void WriteCommand(std::span<const std::string_view> arguments, std::string* out) {
  AppendLength('*', arguments.size(), out);
  for (const std::string_view argument : arguments) AppendBulk(argument, out);
}

}  // namespace cartwheel
