#include "commands/json/document/document.h"

#include <algorithm>

#include "base/hash.h"
#include "commands/json/document/items.h"
#include "commands/json/text/grammar.h"

namespace cartwheel {
namespace {

bool IsMarked(const JsonRanges& marks, uint32_t index) {
  const auto mark = std::ranges::upper_bound(marks, index, {}, &JsonRanges::value_type::second);
  return mark != marks.end() && mark->first <= index;
}

bool HasIncrements(const Entry& entry) { return bool(entry.counter); }

}  // namespace

std::string JsonNode::ElementName() const {
  if (depth == 0) return std::string(kRootName);
  if (JsonTypeOf(parent.json) == JsonType::kObject) return JsonName(parent, JsonTag::kMember, step);
  if (own == kNotOwn) return JsonName(parent, JsonTag::kNewItem, step);
  return JsonName(parent, JsonTag::kOwnItem, EncodeJsonIndex(own));
}

// --- elements

std::optional<JsonPart> JsonDocument::PartOf(std::string_view name) {
  const auto versions = elements_->VersionsOf(name);
  if (versions.empty()) return std::nullopt;
  std::string_view value = versions.front().value;
  if (versions.size() > 1 && std::ranges::any_of(versions, HasIncrements)) {
    value = Keep(elements_->Get(name).value_or(""));
    budget_->Spend(value.size());
  }
  JsonPart part = DecodeJsonValue(value);
  part.is_plain = part.is_plain || elements_->Count() == 1;
  if (part.is_plain) return part;
  const uint64_t hash = Hash64(name);
  part.is_plain = name_hash_of_id_.try_emplace(part.id, hash).first->second != hash;
  return part;
}

Collection::Cursor JsonDocument::Seek(const JsonPart& container, JsonTag tag,
                                      std::string_view rest) {
  budget_->Spend(kReadElementWork);
  return elements_->AtIdentifier(JsonName(container, tag, rest));
}

JsonNode JsonDocument::Examined(JsonNode node) {
  JsonPart& part = node.part;
  part.is_plain = part.is_plain || !IsJsonContainer(part.json) || node.depth >= kMostJsonDepth;
  if (part.is_plain) return node;
  auto at = Seek(part, JsonTag::kMark);
  part.is_plain = at.AtEnd() || at.name() >= JsonName(part.id, part.end(), JsonTag::kMark);
  return node;
}

void JsonDocument::ForEachElement(const JsonPart& container, JsonTag tag, ElementVisitor visit) {
  if (container.is_plain) return;
  const std::string prefix = JsonName(container, tag);
  for (auto at = Seek(container, tag); !at.AtEnd(); at.Next()) {
    const std::string_view name = at.name();
    budget_->Spend(kReadElementWork + name.size());
    if (!name.starts_with(prefix)) break;
    visit(name.substr(kJsonPrefixBytes), at);
  }
}

JsonRanges JsonDocument::MarksOf(const JsonPart& container) {
  JsonRanges marks;
  ForEachElement(container, JsonTag::kMark, [&](std::string_view range, Collection::Cursor&) {
    const uint32_t first = DecodeJsonIndex(range);
    const uint32_t end = DecodeJsonIndex(range, sizeof(first));
    if (first >= end) return;
    if (marks.empty() || first > marks.back().second) marks.emplace_back(first, end);
    marks.back().second = std::max(marks.back().second, end);
  });
  return marks;
}

// --- values

std::optional<JsonNode> JsonDocument::Root() {
  const auto part = PartOf(kRootName);
  if (!part) return std::nullopt;
  return JsonNode{*part};
}

std::optional<JsonNode> JsonDocument::Member(const JsonNode& object, std::string_view name) {
  if (object.type() != JsonType::kObject || object.depth >= kMostJsonDepth) return std::nullopt;
  if (!object.part.is_plain) {
    budget_->Spend(kReadElementWork + name.size());
    if (const auto patch = PartOf(JsonName(object.part, JsonTag::kMember, name)))
      return object.Child(*patch, name, JsonNode::kNotSought);
  }
  for (OwnChildren own(object.part, budget_); own.Next();) {
    if (own.name() != name) continue;
    if (IsMarked(MarksOf(object.part), own.index())) break;
    return object.Child(own.part(), name, own.index());
  }
  return std::nullopt;
}

void JsonDocument::ForEachMember(const JsonNode& object, JsonVisitor visit) {
  struct MemberPatch {
    std::string_view name;
    JsonPart part;
    Insertion inserted;
    uint32_t own = JsonNode::kNotOwn;
    bool was_shown = false;
  };
  std::vector<MemberPatch> patches;  // by name
  ForEachElement(object.part, JsonTag::kMember, [&](std::string_view name, Collection::Cursor& at) {
    patches.push_back({Keep(name), PartOf(at.name()).value_or(JsonPart()), at.inserted()});
  });
  const JsonRanges marks = MarksOf(object.part);
  for (OwnChildren own(object.part, budget_); own.Next();) {
    const auto patch = std::ranges::lower_bound(patches, own.name(), {}, &MemberPatch::name);
    const bool has_patch = patch != patches.end() && patch->name == own.name() && !patch->was_shown;
    if (has_patch) patch->own = own.index();
    if (IsMarked(marks, own.index())) continue;
    if (has_patch) patch->was_shown = true;
    visit(object.Child(has_patch ? patch->part : own.part(), own.name(), own.index()));
  }
  std::erase_if(patches, [](const MemberPatch& patch) { return patch.was_shown; });
  std::sort(patches.begin(), patches.end(), [&](const MemberPatch& a, const MemberPatch& b) {
    budget_->Spend(kCompareWork);
    return a.inserted != b.inserted ? a.inserted < b.inserted : a.name < b.name;
  });
  for (const MemberPatch& patch : patches) visit(object.Child(patch.part, patch.name, patch.own));
}

void JsonDocument::ForEachChild(const JsonNode& node, JsonVisitor visit) {
  if (!IsJsonContainer(node.part.json) || node.depth >= kMostJsonDepth) return;
  const JsonNode container = Examined(node);
  if (container.part.is_plain) {
    for (OwnChildren own(container.part, budget_); own.Next();)
      visit(container.Child(own.part(), own.name(), own.index()));
  } else if (node.type() == JsonType::kObject) {
    ForEachMember(container, visit);
  } else {
    JsonItems(this, container).ForEach(0, SIZE_MAX, visit);
  }
}

size_t JsonDocument::CountChildren(const JsonNode& node) {
  if (node.type() == JsonType::kArray) return JsonItems(this, node).size();
  size_t count = 0;
  ForEachChild(node, [&](const JsonNode&) { ++count; });
  return count;
}

bool JsonDocument::HasMoreChildren(const JsonNode& node, size_t than) {
  if (node.type() == JsonType::kObject) {
    size_t marked = 0;
    for (const auto& [first, end] : MarksOf(node.part)) marked += end - first;
    if (OwnChildren(node.part, budget_).Count() > marked + than) return true;
    if (node.part.is_plain) return false;
    auto at = Seek(node.part, JsonTag::kMember);
    at.Skip(than);
    if (!at.AtEnd() && at.name().starts_with(JsonName(node.part, JsonTag::kMember))) return true;
  }
  return CountChildren(node) > than;
}

void JsonDocument::Print(const JsonNode& node, std::string* out) {
  if (Examined(node).part.is_plain) return budget_->Append(node.part.json, out);
  const bool is_object = node.type() == JsonType::kObject;
  out->push_back(is_object ? '{' : '[');
  const size_t begin = out->size();
  ForEachChild(node, [&](const JsonNode& child) {
    if (out->size() > begin) out->push_back(',');
    if (is_object) out->append("\"").append(child.step).append("\":");
    Print(child, out);
  });
  budget_->Append(is_object ? "}" : "]", out);
}

bool JsonDocument::Equal(const JsonNode& a, const JsonNode& b, bool exact) {
  if (a.type() != b.type()) return false;
  budget_->Spend(kCompareWork + std::min(a.part.json.size(), b.part.json.size()));
  if (a.type() == JsonType::kNumber) {
    const JsonNumber one = ReadJsonNumber(a.part.json);
    const JsonNumber other = ReadJsonNumber(b.part.json);
    if (one.integer && other.integer) return one.integer == other.integer;
    return one.real == other.real && (!exact || one.integer == other.integer);
  }
  if (!IsJsonContainer(a.part.json)) return a.part.json == b.part.json;
  const size_t count = CountChildren(a);
  if (count != CountChildren(b)) return false;
  budget_->CheckMatches(count);
  const auto children_of = [&](const JsonNode& node) {
    std::vector<JsonNode> children;
    ForEachChild(node, [&](const JsonNode& child) { children.push_back(child); });
    budget_->Spend(kReadElementWork * children.size());
    if (node.type() == JsonType::kObject) std::ranges::sort(children, {}, &JsonNode::step);
    return children;
  };
  return std::ranges::equal(children_of(a), children_of(b), [&](auto& one, auto& other) {
    return (a.type() == JsonType::kArray || one.step == other.step) && Equal(one, other, exact);
  });
}

}  // namespace cartwheel
