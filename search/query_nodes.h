// Builds a query's tree from its parts, and keeps it flat. It reads no text.
#pragma once

#include <cstddef>

#include "search/query.h"

namespace cartwheel {

QueryNode NegatedNode(QueryNode node);
// All documents match, and those with the condition get its score.
QueryNode OptionalNode(QueryNode node);
void WeighNode(double weight, QueryNode* node);

// Makes `list` the kAnd or the kOr of itself and the node. Either may be kIgnored. So that long
// chains stay cheap, ((a|b)|c) becomes (a|b|c), and @f:{a}|@f:{b} becomes @f:{a|b}. Returns the
// weight that such folding has saved.
size_t JoinNodes(const IndexDefinition& definition, QueryNode::Kind kind, QueryNode* list,
                 QueryNode node);

// What a list of so many tags costs in the test of one document.
size_t WeightOfTags(size_t count);
size_t HeightOfNode(const QueryNode& node);
// JoinNodes leaves the tags of a list in any order, so call this on the finished tree.
void SortListedWords(QueryNode* node);

}  // namespace cartwheel
