// Renewals of strings, in a vote and in the log.
#include <gtest/gtest.h>

#include <string>

#include "storage/lmdb/log/logged_changes.h"
#include "storage/renewal.h"
#include "tests/unit/formats/frozen_values.h"
#include "tests/unit/formats/samples.h"

namespace cartwheel::frozen {
namespace {

TEST(FormatOfRenewals, StaysAsFrozen) {
  const Position place = PlaceOf(0, "k");
  const std::string value(300, 'v');
  const Copy old = After({{"set", "k", value}});
  const std::string before = RecordOf(0, "k", old.object);
  const std::string after = RecordOf(0, "k", After({{"set", "k", value}}, old).object);
  const RecordView parent = ReadIntact(before).value();
  const std::string_view cell = ReadIntact(after).value().object;
  const auto restored = [&](std::string_view renewal) {
    std::string whole;
    EXPECT_TRUE(
        Renewal::Decode(renewal).value().Restore(parent.version_hash, parent.object, &whole));
    return whole;
  };
  Samples samples(5, "renewals");
  std::string bytes;
  Renewal::Of(cell, parent.version_hash, parent.object).value().Encode(&bytes);
  samples.Check("vote", bytes, [&](const std::string& frozen) { return restored(frozen) == cell; });
  ASSERT_TRUE(EncodeLoggedRenewal(place, before, after, &bytes));
  samples.Check("logged", bytes, [&](const std::string& frozen) {
    const LoggedChange logged = DecodeLoggedChange(frozen).value();
    return logged.position == place && restored(logged.change) == after;
  });
  bytes.resize(kPositionBytes);
  EncodePosition(kRenewalPosition, bytes.data());
  samples.Check("position", bytes);
}

}  // namespace
}  // namespace cartwheel::frozen
