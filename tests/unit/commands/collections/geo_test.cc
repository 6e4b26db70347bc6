#include <gtest/gtest.h>

#include "tests/unit/commands/key_runner.h"

namespace cartwheel {
namespace {

struct PlaceRunner : KeyRunner {
  PlaceRunner() : KeyRunner({{"p", {}}, {"out", {}}, {"dist", {}}, {"s", Holding("x")}}) {
    Run({"geoadd", "p", "13.361389", "38.115556", "Palermo", "15.087269", "37.502669", "Catania"});
  }
  std::vector<std::string> Show(const Words& words) { return BulksIn(Run(words)); }
};
using Shown = std::vector<std::string>;

TEST(GeoCommandsTest, PlacesAreScores) {
  PlaceRunner run;
  EXPECT_EQ(run.Run({"zscore", "p", "Palermo"}), Bulk("3479099956230698"));
  EXPECT_EQ(run.Show({"geopos", "p", "Palermo", "nosuch"}),
            (Shown{"13.36138933897018433", "38.11555639549629859"}));
  EXPECT_EQ(run.Show({"geohash", "p", "Palermo"}), Shown{"sqc8b49rny0"});
  EXPECT_EQ(run.Run({"geoadd", "p", "nx", "0", "0", "Palermo", "0", "0", "zero"}), Number(1));
  EXPECT_EQ(run.Run({"geoadd", "p", "0", "86", "x"}),
            ErrorLine("ERR invalid longitude,latitude pair 0.000000,86.000000"));
  EXPECT_EQ(run.Run({"geoadd", "p", "0", "0", "x", "0"}), ErrorLine("ERR syntax error"));
}

TEST(GeoCommandsTest, AnyScoreIsSomePlace) {
  PlaceRunner run;
  run.Run({"zadd", "p", "-5", "a", "inf", "b", "1e300", "c"});
  EXPECT_EQ(run.Show({"geopos", "p", "a", "b", "c"}).size(), 6U);
}

TEST(GeoCommandsTest, DistancesHaveUnits) {
  PlaceRunner run;
  EXPECT_EQ(run.Run({"geodist", "p", "Palermo", "Catania"}), Bulk("166274.1516"));
  EXPECT_EQ(run.Run({"geodist", "p", "Palermo", "Catania", "KM"}), Bulk("166.2742"));
  EXPECT_EQ(run.Run({"geodist", "p", "Palermo", "nosuch", "mi"}), kNull);
  EXPECT_EQ(run.Run({"geodist", "p", "Palermo", "Catania", "yd"}),
            ErrorLine("ERR unsupported unit provided. please use M, KM, FT, MI"));
}

TEST(GeoCommandsTest, PlacesAreFoundAroundAPointOrAMember) {
  PlaceRunner run;
  EXPECT_EQ(run.Show({"georadius", "p", "15", "37", "200", "km", "asc"}),
            (Shown{"Catania", "Palermo"}));
  EXPECT_EQ(run.Show({"georadius_ro", "p", "15", "37", "200", "km", "desc", "withdist"}),
            (Shown{"Palermo", "190.4424", "Catania", "56.4413"}));
  EXPECT_EQ(run.Show({"georadius", "p", "15", "37", "200", "km", "count", "1"}), Shown{"Catania"});
  EXPECT_EQ(run.Show({"georadiusbymember", "p", "Palermo", "100", "km"}), Shown{"Palermo"});
  EXPECT_EQ(run.Run({"georadiusbymember", "p", "nosuch", "100", "km"}),
            ErrorLine("ERR could not decode requested zset member"));
  EXPECT_EQ(run.Show({"geosearch", "p", "frommember", "Palermo", "bybox", "400", "100", "km"}),
            Shown{"Palermo"});
  EXPECT_EQ(run.Run({"geosearch", "s", "fromlonlat", "0", "0", "byradius", "1", "m"}),
            ErrorLine(kWrongType));
}

TEST(GeoCommandsTest, OptionsExcludeEachOther) {
  PlaceRunner run;
  const auto error = [&run](const Words& options) {
    Words words = {"geosearch", "p"};
    words.insert(words.end(), options.begin(), options.end());
    return run.Run(words);
  };
  EXPECT_EQ(error({"fromlonlat", "0", "0", "frommember", "Palermo"}),
            ErrorLine("ERR syntax error"));
  EXPECT_EQ(error({"fromlonlat", "0", "0", "asc", "asc"}),
            ErrorLine("ERR exactly one of BYRADIUS and BYBOX can be specified for geosearch"));
  EXPECT_EQ(
      error({"byradius", "1", "m", "asc", "asc"}),
      ErrorLine("ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for geosearch"));
  EXPECT_EQ(error({"fromlonlat", "0", "0", "byradius", "1", "m", "any"}),
            ErrorLine("ERR the ANY argument requires COUNT argument"));
  EXPECT_EQ(run.Run({"georadius", "p", "0", "0", "1", "m", "withdist", "store", "out"}),
            ErrorLine("ERR STORE option in GEORADIUS is not compatible with WITHDIST, WITHHASH and "
                      "WITHCOORD options"));
}

TEST(GeoCommandsTest, TheFoundPlacesAreStored) {
  PlaceRunner run;
  EXPECT_EQ(run.Run({"georadius", "p", "15", "37", "200", "km", "store", "out"}), Number(2));
  EXPECT_EQ(run.Run({"zscore", "out", "Palermo"}), Bulk("3479099956230698"));
  EXPECT_EQ(run.Run({"geosearchstore", "dist", "p", "fromlonlat", "15", "37", "byradius", "100",
                     "km", "storedist"}),
            Number(1));
  EXPECT_EQ(run.Run({"zscore", "dist", "Catania"}), Bulk("56.4412578701582"));
  EXPECT_EQ(run.Run({"georadius", "p", "0", "0", "1", "m", "storedist", "out"}), Number(0));
  EXPECT_EQ(run.Run({"exists", "out"}), Number(0));
  EXPECT_EQ(run.Run({"georadius_ro", "p", "0", "0", "1", "m", "store", "out"}),
            ErrorLine("ERR syntax error"));
}

TEST(GeoCommandsTest, TheKeyOfStoreIsOneOfTheKeys) {
  const ProgramCall call = CallOf({"georadius", "p", "0", "0", "1", "m", "asc", "store", "out"});
  std::vector<std::string> keys;
  call.ForEachKey([&keys](const KeyName& key) { keys.emplace_back(key.bytes); });
  EXPECT_EQ(keys, (std::vector<std::string>{"p", "out"}));
}

}  // namespace
}  // namespace cartwheel
