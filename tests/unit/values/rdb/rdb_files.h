// RDB files for tests: those that real servers wrote, and those that a test puts together.
#pragma once

#include <fstream>
#include <iterator>
#include <string>
#include <string_view>
#include <vector>

#include "base/coding.h"
#include "tests/source_tree.h"
#include "values/rdb/crc64.h"
#include "values/rdb/dump_writer.h"
#include "values/rdb/expiring_hash.h"
#include "values/rdb/rdb_format.h"

namespace cartwheel {

// The DUMP of a hash with deadlines.
inline std::string ExpiringHash(RdbFamily family, int64_t earliest_ms,
                                const std::vector<DumpedElement>& fields) {
  const ExpiringHashForm form(family, earliest_ms);
  DumpWriter out(form.type());
  form.Head(fields.size(), &out);
  for (const DumpedElement& field : fields) form.Field(field, &out);
  return out.Finish(form.version());
}

// redis-tests/migration/make_rdb_samples.py has their commands.
inline std::string SampleRdb(const std::string& server) {
  std::ifstream file(std::string(SourceTree()) + "/tests/fuzz/corpus/rdb/" + server + ".rdb");
  return {std::istreambuf_iterator<char>(file), {}};
}

class RdbFile {
 public:
  explicit RdbFile(std::string_view header = "REDIS0012") { out_.Raw(header); }

  RdbFile& Raw(std::string_view bytes) {
    out_.Raw(bytes);
    return *this;
  }
  RdbFile& Select(uint64_t db) {
    out_.Type(kRdbSelect);
    out_.Count(db);
    return *this;
  }
  RdbFile& Expiry(uint64_t ms) {
    out_.Type(kRdbExpiryMs);
    out_.Fixed64(ms);
    return *this;
  }
  RdbFile& Sibling(std::string_view bytes, uint64_t expires_at_ms = 0) {
    std::string text;
    PutFixed64(&text, expires_at_ms);
    return Typed(kRdbAux, kRdbSiblingAux, text.append(bytes));
  }
  RdbFile& String(std::string_view key, std::string_view text) {
    return Typed(kDumpedString, key, text);
  }
  RdbFile& List(std::string_view key, const std::vector<std::string>& elements) {
    DumpWriter list(kDumpedList);
    list.Count(elements.size());
    for (const std::string& element : elements) list.String(element);
    return Key(key, list.Finish());
  }
  RdbFile& Key(std::string_view key, std::string_view dump) {
    out_.Raw(dump.substr(0, 1));
    out_.String(key);
    return Raw(dump.substr(1, dump.size() - 1 - kDumpTailBytes));
  }
  std::string Finish() {
    out_.Type(kRdbEnd);
    std::string bytes = out_.Finish();
    bytes.resize(bytes.size() - kDumpTailBytes);
    PutFixed64(&bytes, Crc64(bytes));
    return bytes;
  }

 private:
  RdbFile& Typed(uint8_t type, std::string_view name, std::string_view text) {
    out_.Type(type);
    out_.String(name);
    out_.String(text);
    return *this;
  }

  DumpWriter out_;
};

}  // namespace cartwheel
