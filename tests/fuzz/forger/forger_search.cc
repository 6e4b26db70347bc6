// Forger: the messages of search.
#include "cluster/search/idle_call.h"
#include "cluster/search/question.h"
#include "tests/fuzz/forger/forger.h"

namespace cartwheel {

void Forger::Fill(MatchesRequest* m) {
  searching::Question question;
  question.db = Db();
  question.name = Key();
  question.definition = Number();
  question.placement = Placement();
  question.most = Small<uint32_t>(20);
  question.is_strict = Flag();
  question.partitions = Key();
  question.words = {Flag() ? "*" : std::string(Key())};
  if (Flag()) question.readable.emplace(1, std::string(Key()));
  question.asks_for_counts = Flag();
  if (Flag()) question.basis = {1.0 + Small(9), std::vector<double>(Small<size_t>(3), 0.5)};
  const searching::IdleCall idle{{question.db, question.name}, question.definition, {Number()}};
  *m = {Request(), Epoch(), KeepEncoded(Small(8) == 0 ? idle.Encode() : question.Encode())};
}

void Forger::Fill(MatchesResponse* m) {
  searching::Matches matches;
  matches.has_more = Flag();
  for (int left = Small(4); left > 0; --left) {
    matches.tallies[Small<uint32_t>(64)] = {Number(), Number(), Number()};
    matches.hits.push_back({{std::string(Key()), std::string(Key())}, {}, {}, {}});
    if (Flag()) matches.counts.push_back({{Small<uint32_t>(64), Number()}});
  }
  *m = {Request(), static_cast<MatchesStatus>(random_.Below(6)), KeepEncoded(matches.Encode())};
}

void Forger::Fill(IndexesNotice* m) { *m = {Epoch(), Number()}; }

}  // namespace cartwheel
