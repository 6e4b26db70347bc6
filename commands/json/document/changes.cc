#include "commands/json/document/changes.h"

#include <algorithm>

#include "base/check.h"
#include "base/hash.h"
#include "commands/json/text/grammar.h"
#include "commands/workspace.h"
#include "storage/collection/list_place.h"

namespace cartwheel {
namespace {

// An empty place stands for an end of the array.
std::string NewItemPlace(std::string_view before, std::string_view behind, Collection* elements) {
  const auto [dot, time] = elements->NextEvent();
  if (behind.empty()) return PlaceBehind(before, time, dot);
  return before.empty() ? PlaceBefore(behind, time, dot) : PlaceBetween(before, behind, dot);
}

}  // namespace

void PutJsonText(std::string_view name, std::string_view json, Collection* elements,
                 WorkMeter* meter) {
  if (!IsJsonContainer(json)) return elements->Put(name, json);
  const auto [dot, time] = elements->NextEvent();
  // The coordinator of a COPY has no dots of its own. Still, two texts must not share an id.
  const uint64_t seed = dot.actor == Workspace::kNobody ? Hash64(json) : 0;
  const uint64_t event[] = {dot.actor.node, dot.actor.birth, dot.counter, time};
  const uint64_t id = Hash64({reinterpret_cast<const char*>(event), sizeof(event)}, seed);
  elements->Put(name, EncodeJsonContainer(id, json, meter));
}

void JsonChanges::Plan(Write write) {
  constexpr size_t kElementOverheadBytes = 48;
  if (write.verb != Verb::kRemove)
    bytes_ += kElementOverheadBytes + write.name.size() + write.json.size();
  document_->budget()->CheckBytes(bytes_);
  document_->budget()->Spend(kWriteElementWork + write.json.size());
  writes_.push_back(std::move(write));
}

void JsonChanges::CheckDepth(size_t depth) const {
  if (depth > kMostJsonDepth) document_->budget()->Fail(kJsonTooDeep);
}

bool JsonChanges::IsDropped(const Address& address) const {
  const auto behind = dropped_.upper_bound(address);
  if (behind == dropped_.begin()) return false;
  const auto& [begin, end] = *std::prev(behind);
  return begin.first == address.first && address.second < end;
}

bool JsonChanges::DropBelow(const JsonNode& node, std::string_view name) {
  Collection& elements = *document_->elements();
  std::vector<JsonPart> parts;
  // A hidden version of an element may have patches, too.
  const auto add_versions = [&](std::string_view element) {
    const auto versions = elements.VersionsOf(element);
    for (const Entry& version : versions) {
      parts.push_back(DecodeJsonValue(version.value));
      freed_bytes_ += version.value.size();
    }
    return !versions.empty();
  };
  const bool has_element = (node.depth == 0 || !node.parent.is_plain) && add_versions(name);
  if (IsJsonContainer(node.part.json)) parts.push_back(node.part);
  while (!parts.empty()) {
    const JsonPart part = parts.back();
    parts.pop_back();
    const Address begin{part.id, part.offset};
    if (!IsJsonContainer(part.json) || IsDropped(begin)) continue;
    document_->budget()->Spend(kReadElementWork);
    dropped_.erase(dropped_.lower_bound(begin), dropped_.lower_bound({part.id, part.end()}));
    // Neighbours, with only a comma between them, share a range.
    const bool follows = part.offset > 2 && IsDropped({part.id, part.offset - 2});
    (follows ? std::prev(dropped_.upper_bound(begin))->second : dropped_[begin]) = part.end();
    if (part.is_plain) continue;
    const std::string stop = JsonName(part.id, part.end(), JsonTag::kMark);
    auto at = elements.AtIdentifier(JsonName(part, JsonTag::kMark));
    for (; !at.AtEnd() && at.name() < stop; at.Next()) {
      document_->budget()->Spend(kWriteElementWork);
      add_versions(below_.emplace_back(at.name()));
    }
  }
  return has_element;
}

void JsonChanges::Set(const JsonNode& node, CompactText text) {
  CheckDepth(node.depth + text.depth);
  Collection& elements = *document_->elements();
  std::string name = node.ElementName();
  replaces_all_ = replaces_all_ || node.depth == 0;
  const size_t roots = node.part.json.empty() ? 0 : 1;
  if (node.depth > 0 || (elements.Count() > roots && !elements.LacksNothing())) {
    DropBelow(node, name);
  } else if (elements.Count() > roots) {
    // No text is on its way, so the patches that have lost their containers can go, too.
    for (auto at = elements.AtRank(roots); !at.AtEnd(); at.Next()) {
      document_->budget()->Spend(kWriteElementWork);
      below_.emplace_back(at.name());
    }
  }
  Plan({Verb::kPut, {node.parent.id, node.parent.offset}, std::move(name), std::move(text.json)});
}

void JsonChanges::SetSum(const JsonNode& node, std::string sum, std::optional<Amount> amount) {
  Set(node, {std::move(sum)});
  writes_.back().verb = Verb::kAdd;
  writes_.back().amount = amount;
}

void JsonChanges::AppendWithoutNulls(std::string_view patch, std::string* out) const {
  if (JsonTypeOf(patch) != JsonType::kObject) return document_->budget()->Append(patch, out);
  out->push_back('{');
  for (OwnChildren member({patch}, document_->budget()); member.Next();) {
    if (member.part().json == "null") continue;
    out->append(out->back() == '{' ? "\"" : ",\"").append(member.name()).append("\":");
    AppendWithoutNulls(member.part().json, out);
  }
  out->push_back('}');
}

void JsonChanges::Merge(const JsonNode& node, std::string_view patch) {
  if (JsonTypeOf(patch) != JsonType::kObject || node.type() != JsonType::kObject) {
    CompactText text;
    AppendWithoutNulls(patch, &text.json);
    return Set(node, std::move(text));
  }
  // Each look-up scans the object, so a wide patch finds all its members in one pass.
  constexpr size_t kFewMembers = 8;
  JsonBudget* const budget = document_->budget();
  std::map<std::string_view, std::optional<JsonNode>> found;
  if (const size_t count = OwnChildren({patch}, budget).Count(); count > kFewMembers) {
    budget->CheckMatches(count);
    for (OwnChildren member({patch}, budget); member.Next();) found[member.name()];
    document_->ForEachChild(node, [&](const JsonNode& child) {
      if (const auto at = found.find(child.step); at != found.end()) at->second = child;
    });
  }
  for (OwnChildren member({patch}, budget); member.Next();) {
    const auto old = found.empty() ? document_->Member(node, member.name()) : found[member.name()];
    if (member.part().json != "null") {
      Merge(old.value_or(node.Child({}, member.name())), member.part().json);
    } else if (old) {
      Remove(*old);
      // A nested match may have planned a patch for the member.
      Plan({Verb::kRemove, {node.part.id, node.part.offset}, old->ElementName()});
    }
  }
}

// It marks a marked child again, because another replica may lack the first mark.
void JsonChanges::MarkOwn(const JsonNode& node) {
  uint32_t index = node.own;
  OwnChildren own(node.parent, document_->budget());
  while (index == JsonNode::kNotSought && own.Next()) {
    if (own.name() == node.step) index = own.index();
  }
  if (index == JsonNode::kNotSought || index == JsonNode::kNotOwn) return;
  const Address container{node.parent.id, node.parent.offset};
  if (marks_.empty() || marks_.back().container != container || marks_.back().end != index) {
    document_->budget()->Spend(kWriteElementWork);
    marks_.push_back({container, index, index});
  }
  ++marks_.back().end;
}

void JsonChanges::Remove(const JsonNode& node) {
  CHECK(node.depth > 0);
  std::string name = node.ElementName();
  if (DropBelow(node, name))
    Plan({Verb::kRemove, {node.parent.id, node.parent.offset}, std::move(name)});
  MarkOwn(node);
}

void JsonChanges::Insert(JsonItems* items, size_t index, std::span<const CompactText> texts) {
  const JsonNode& array = items->array();
  for (const CompactText& text : texts) {
    CheckDepth(array.depth + 1 + text.depth);
    Write write{Verb::kInsertNext, {array.part.id, array.part.offset}, {}, text.json};
    if (&text == texts.data()) {
      write.verb = Verb::kInsert;
      if (index > 0) write.name = items->PlaceAt(index - 1);
      write.behind = items->PlaceAt(index);
    }
    Plan(std::move(write));
  }
}

// The new mark takes in its neighbours, so that a drained array has only one.
void JsonChanges::PutMark(Mark mark) {
  Collection& elements = *document_->elements();
  const std::string prefix = JsonName(mark.container.first, mark.container.second, JsonTag::kMark);
  std::vector<std::string> taken;
  const auto take = [&](std::string_view name) {
    if (!name.starts_with(prefix)) return false;
    const uint32_t first = DecodeJsonIndex(name, prefix.size());
    const uint32_t end = DecodeJsonIndex(name, prefix.size() + sizeof(first));
    if (first > mark.end || end < mark.first) return false;
    mark = {mark.container, std::min(mark.first, first), std::max(mark.end, end)};
    taken.emplace_back(name);
    return true;
  };
  auto at = elements.AtIdentifier(prefix + EncodeJsonIndex(mark.first));
  if (auto before = at; before.Back()) take(before.name());
  while (!at.AtEnd() && take(at.name())) at.Next();
  const std::string whole = prefix + EncodeJsonIndex(mark.first) + EncodeJsonIndex(mark.end);
  elements.Put(whole);
  for (const std::string& name : taken) {
    if (name != whole) elements.Remove(name);
  }
}

void JsonChanges::Apply(WorkMeter* meter) {
  Collection& elements = *document_->elements();
  std::string place;
  std::string_view behind;
  for (const Write& write : writes_) {
    if (write.name != kRootName && IsDropped(write.container)) continue;
    const auto [id, offset] = write.container;
    switch (write.verb) {
      case Verb::kPut: PutJsonText(write.name, write.json, &elements, meter); break;
      case Verb::kAdd: elements.PutSum(write.name, write.json, write.amount); break;
      case Verb::kRemove: elements.Remove(write.name); break;
      case Verb::kInsert:
        place = write.name;
        behind = write.behind;
        [[fallthrough]];
      case Verb::kInsertNext:
        place = NewItemPlace(place, behind, &elements);
        PutJsonText(JsonName(id, offset, JsonTag::kNewItem, place), write.json, &elements, meter);
    }
  }
  for (const Mark& mark : marks_) {
    if (!IsDropped(mark.container)) PutMark(mark);
  }
  for (const std::string& name : below_) elements.Remove(name);
}

}  // namespace cartwheel
