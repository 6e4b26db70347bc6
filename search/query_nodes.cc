#include "search/query_nodes.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "base/sort.h"

namespace cartwheel {
namespace {

size_t AdoptNode(const IndexDefinition& definition, QueryNode* list, QueryNode node) {
  const auto lists_same_field = [&node](const QueryNode& other) {
    return other.kind == node.kind && other.field == node.field;
  };
  const bool may_fold = list->kind == QueryNode::Kind::kOr &&
                        node.kind == QueryNode::Kind::kAnyOf &&
                        definition.fields[node.field].type == FieldType::kTag;
  const auto same =
      may_fold ? std::ranges::find_if(list->children, lists_same_field) : list->children.end();
  if (same == list->children.end()) {
    list->children.push_back(std::move(node));
    return 0;
  }
  const size_t apart = WeightOfTags(same->words.size()) + WeightOfTags(node.words.size());
  for (std::string& tag : node.words) same->words.push_back(std::move(tag));
  return apart - WeightOfTags(same->words.size());
}

}  // namespace

QueryNode NegatedNode(QueryNode node) {
  if (node.kind == QueryNode::Kind::kIgnored) return node;
  QueryNode negation{QueryNode::Kind::kNot};
  negation.children.push_back(std::move(node));
  return negation;
}

QueryNode OptionalNode(QueryNode node) {
  if (node.kind == QueryNode::Kind::kIgnored) return node;
  QueryNode any{QueryNode::Kind::kOr};
  any.children.push_back({QueryNode::Kind::kAnd});
  any.children.push_back(std::move(node));
  return any;
}

void WeighNode(double weight, QueryNode* node) {
  node->weight *= weight;
  for (QueryNode& child : node->children) WeighNode(weight, &child);
}

size_t JoinNodes(const IndexDefinition& definition, QueryNode::Kind kind, QueryNode* list,
                 QueryNode node) {
  if (node.kind == QueryNode::Kind::kIgnored) return 0;
  if (list->kind == QueryNode::Kind::kIgnored) {
    *list = std::move(node);
    return 0;
  }
  if (list->kind != kind) {
    QueryNode first = std::exchange(*list, QueryNode{kind});
    list->children.push_back(std::move(first));
  }
  if (node.kind != kind) return AdoptNode(definition, list, std::move(node));
  size_t saved = 0;
  for (QueryNode& child : node.children) saved += AdoptNode(definition, list, std::move(child));
  return saved;
}

size_t WeightOfTags(size_t count) { return 2 * static_cast<size_t>(std::bit_width(count)); }

size_t HeightOfNode(const QueryNode& node) {
  size_t below = 0;
  for (const QueryNode& child : node.children) below = std::max(below, HeightOfNode(child));
  return below + 1;
}

void SortListedWords(QueryNode* node) {
  if (node->kind == QueryNode::Kind::kAnyOf) Sort(&node->words);
  for (QueryNode& child : node->children) SortListedWords(&child);
}

}  // namespace cartwheel
