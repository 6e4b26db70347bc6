// What a search asks of one replica, and the matches with which that answers. Plain data.
//
//   question := db:varint name:bytes definition:fixed64 placement:varint most:varint flags:byte
//               partitions:bytes words:texts readable:texts [basis]
//   flags    := 1: strict, 2: `readable` applies, 32: it asks for counts, 64: it has a basis
//   basis    := mean_words:double count { idf:double }
//   matches  := flags:byte count { partition:varint matches:varint sum:fixed64 failures:varint }
//               count { rank:bytes key:bytes final_rank:bytes count { name:bytes value:bytes } }
//               terms:varint records:varint bytes:varint permille:varint failure:bytes key:bytes
//               [count { count { partition:varint number:varint } }] [{ score:double }]
//   flags    := 1: it has more, 2: it is behind, 4: the index is inherited, 32: it has counts,
//               64: it has a score for each hit
//   texts    := count { bytes }
//
// A double is its bits as a fixed64. With the flag 4, a question ends with a round:
//
//   round    := flags:byte offset:varint limit:varint [rank:bytes key:bytes]
//   flags    := 1: it begins after that hit, 2: it is by key, 4: it lists tags, 8: it keeps quotes
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/api/search.h"
#include "search/document.h"
#include "search/scores.h"

namespace cartwheel::searching {

inline constexpr uint32_t kMostListedHits = 4 * kMostSearchResults;

struct Question {
  uint32_t db = 0;
  std::string name;
  uint64_t definition = 0;  // IndexDefinition::hash
  uint64_t placement = 0;
  uint32_t most = 0;       // hits
  bool is_strict = false;  // the home answers, with the contents of its hits
  std::string partitions;  // a bit for each
  std::vector<std::string> words;
  std::optional<std::vector<std::string>> readable;
  bool asks_for_counts = false;  // instead of hits
  std::optional<ScoreBasis> basis = {};
  std::optional<SearchRound> round = {};

  bool Names(uint32_t partition) const {
    return partition / 8 < partitions.size() &&
           (static_cast<uint8_t>(partitions[partition / 8]) >> partition % 8 & 1) != 0;
  }
  void Add(uint32_t partition);
  SearchResult<SearchRequest> Parse(SharedDefinition of) const;
  std::string Encode() const;
  static std::optional<Question> Decode(std::string_view bytes);
};

// Of one partition.
struct Tally {
  uint64_t matches = 0;
  uint64_t sum = 0;  // of the hashes of the matching keys
  uint64_t failures = 0;
};

struct Matches {
  bool has_more = false;   // worse hits are left out
  bool is_behind = false;  // the replica may lack acknowledged writes
  std::map<uint32_t, Tally> tallies;
  std::vector<FoundDocument> hits;           // the best comes first
  IndexFigures figures;                      // without the failures
  bool is_inherited = false;                 // KeptIndex::is_inherited
  std::vector<PartitionCounts> counts = {};  // as BasisOfCounts takes them

  std::string Encode() const;
  static std::optional<Matches> Decode(std::string_view bytes);
};

size_t BytesOf(const FoundDocument& found);
// The hits before this index are in no reply, so they need no contents.
inline size_t FirstShown(const SearchRequest& request) {
  return request.nearest ? 0 : request.offset;
}

}  // namespace cartwheel::searching
