// The compressed forms of the tree's records and pages.
#include <gtest/gtest.h>

#include <string>

#include "storage/lmdb/tree/tree.h"
#include "storage/lmdb/tree/tree_compression.h"
#include "tests/unit/formats/frozen_values.h"
#include "tests/unit/formats/samples.h"

namespace cartwheel::frozen {
namespace {

TEST(FormatOfTree, HasCompressedRecordsAndPagesFromLevel2On) {
  const std::string text(1000, 't');
  const std::string records[] = {RecordOf(0, "k", StringOf(text)),
                                 RecordOf(0, "k", After({{"hset", "k", "f", text}}).object)};
  Samples samples(2, "compressed");
  const auto check = [&](const char* name, std::string_view plain, auto compress, auto expand) {
    samples.CheckCompressed(name, compress(plain), [&](const std::string& frozen) {
      std::string expanded;
      return expand(frozen, &expanded) && expanded == plain;
    });
  };
  check("string", records[0], CompressRecord, ExpandRecord);
  check("hash", records[1], CompressRecord, ExpandRecord);
  check("page", text, CompressPage, ExpandPage);
  samples.Check("layout", BytesOfNumbers({kTreeLayout}));
}

TEST(FormatOfTree, HasTheTimesOfCompressedCollectionsFromLevel4On) {
  const std::string plain = RecordOf(
      0, "k", After({{"hset", "k", "f", std::string(1000, 't')}, {"expire", "k", "9"}}).object);
  const auto reads = [&](const std::string& frozen) {
    std::string room;
    const bool has_times = ReplacedRecord(frozen, &room).due() == DueOf(plain) && room.empty();
    return has_times && ExpandRecord(frozen, &room) && room == plain;
  };
  Samples(4, "compressed").CheckCompressed("hash", CompressRecord(plain), reads);
}

}  // namespace
}  // namespace cartwheel::frozen
