#include "values/rdb/rdb_framing.h"

#include "base/check.h"
#include "base/coding.h"
#include "values/rdb/crc64.h"
#include "values/rdb/dump_writer.h"

namespace cartwheel {

std::string RdbFraming::Begin(std::string_view version, int64_t wall_ms) {
  DumpWriter out;
  out.Raw(kFirstSignature);
  const auto note = [&out](std::string_view name, std::string_view text) {
    out.Type(kRdbAux);
    out.String(name);
    out.String(text);
  };
  note(kRdbWriterAux, version);
  note("ctime", std::to_string(wall_ms / 1000));
  std::string bytes = out.Take();
  Add(bytes);
  return bytes;
}

void RdbFraming::Add(std::string_view bytes) {
  sum_ = ExtendCrc64(sum_, bytes);
  size_ += bytes.size();
}

std::string RdbFraming::End(std::string_view signature) {
  CHECK(signature.size() == kFirstSignature.size());
  std::string bytes(1, static_cast<char>(kRdbEnd));
  Add(bytes);
  // The checksum is linear, so a change of the first bytes changes it by that of the difference.
  const uint64_t difference = Crc64(kFirstSignature) ^ Crc64(signature);
  PutFixed64(&bytes, sum_ ^ ExtendCrc64ByZeros(difference, size_ - signature.size()));
  return bytes;
}

}  // namespace cartwheel
