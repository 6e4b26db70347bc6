#include "tests/fuzz/forger/sample_commands.h"

#include <algorithm>
#include <span>

#include "commands/scripting/function_library.h"

namespace cartwheel {
namespace {

// K stands for the key. The last script is long enough to run in the simulator's slices.
constexpr std::string_view kSamples[] = {
    "incr K",
    "get K",
    "getdel K",
    "persist K",
    "pfcount K",
    "del K",
    "pexpire K 50",
    "dump K",
    "sort K ALPHA",
    "hset K k1 1",
    "hincrby K k1 2",
    "hgetall K",
    "hscan K 0",
    "sadd K k1 k2",
    "spop K",
    "srandmember K -3",
    "zincrby K 1 k1",
    "zpopmin K",
    "zrange K 0 -1",
    "rpush K a b",
    "lpush K a",
    "lpop K",
    "linsert K BEFORE a b",
    "linsert K AFTER a a",
    "lrange K 0 -1",
    "ltrim K 1 -1",
    "lmove K K LEFT RIGHT",
    "xadd K * f v",
    "xadd K MAXLEN 2 * f v",
    "xrange K - +",
    "xrevrange K + -",
    "xdel K 1-1",
    "xtrim K MINID ~ 2",
    "xgroup|create create K g 0 MKSTREAM",
    "xgroup|delconsumer delconsumer K g c",
    "xgroup|destroy destroy K g",
    "xreadgroup GROUP g c STREAMS K >",
    "xreadgroup GROUP g c STREAMS K 0",
    "xack K g 1-1",
    "xpending K g",
    "xclaim K g d 0 1-1 2-1 FORCE",
    "xautoclaim K g d 0 0",
    "xinfo|stream stream K FULL",
    "xinfo|groups groups K",
    "eval return(redis.call('rpush',KEYS[1],'a')) 1 K",
    "eval return(redis.call('incr','{'..KEYS[1]..'}late')) 1 K",
    "eval string.rep('a',2e5):gsub('^a',function()redis.call('del',KEYS[1])end) 1 K"};
constexpr std::string_view kWaitingSamples[] = {"blpop K 0.01",
                                                "brpop K 0.5",
                                                "blmove K K LEFT RIGHT 0.1",
                                                "bzpopmin K 0.1",
                                                "xread BLOCK 100 STREAMS K $",
                                                "xreadgroup GROUP g c BLOCK 100 STREAMS K >"};

std::vector<std::string_view> DrawSample(std::span<const std::string_view> samples,
                                         std::string_view key, Random* random) {
  std::vector<std::string_view> words = WordsIn(samples[random->Below(samples.size())], ' ');
  std::ranges::replace(words, std::string_view("K"), key);
  return words;
}

}  // namespace

std::vector<std::string_view> SampleCommand(std::string_view key, Random* random) {
  return DrawSample(kSamples, key, random);
}

std::vector<std::string_view> SampleWait(std::string_view key, Random* random) {
  return DrawSample(kWaitingSamples, key, random);
}

}  // namespace cartwheel
