// A model check of the merge of collections. At any node, clients put and remove elements, and
// replace or delete the whole key. Deltas are lost, late and repeated. Nodes send each other all
// their data, and lose it. The test compares each replica with a plain one, which holds sets of
// dots and follows the merge rule. Each schedule runs as designed, and with one rule broken. The
// checks must find the broken rule.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <bitset>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/random.h"
#include "storage/collection/events.h"
#include "storage/collection/merge.h"
#include "tests/unit/storage/counting.h"

namespace cartwheel {
namespace {

// The numbers of events.
using Dots = std::bitset<512>;

// The string is an element, too. The others have names, and the last one is of another kind.
constexpr size_t kString = 0;
constexpr std::array<std::string_view, 5> kNames = {"", "a", "b", "c", "identifier"};
constexpr size_t kElements = kNames.size();

ElementKind KindOf(size_t element) { return element < 4 ? ElementKind::kHash : ElementKind::kList; }
ElementKey PlainName(size_t element) { return KeyOf(KindOf(element), kNames[element]); }

struct ModelPlain {
  Dots known;                           // every effect of these events is here
  Dots cover;                           // these are dead in every element
  std::array<Dots, kElements> entries;  // the live puts
  std::array<Dots, kElements> covers;   // these are dead in one element

  Dots Heard(size_t element) const { return known | cover | covers[element]; }
  Dots SeenIn(size_t element) const { return Heard(element) | entries[element]; }
  Dots Seen() const {
    Dots seen;
    for (size_t i = 0; i < kElements; ++i) seen |= SeenIn(i);
    return seen;
  }
  bool operator==(const ModelPlain&) const = default;
};

ModelPlain Merged(const ModelPlain& a, const ModelPlain& b) {
  ModelPlain merged;
  merged.known = a.known | b.known;
  merged.cover = (a.cover | b.cover) & ~merged.known;
  for (size_t i = 0; i < kElements; ++i) {
    const Dots both = a.entries[i] & b.entries[i];
    merged.entries[i] = both | (a.entries[i] & ~b.Heard(i)) | (b.entries[i] & ~a.Heard(i));
    merged.covers[i] = (a.covers[i] | b.covers[i]) & ~merged.known & ~merged.cover;
  }
  return merged;
}

struct Side {
  Object object;
  ModelPlain plain;
};

class Sides {
 public:
  Sides(uint64_t seed, std::string_view broken) : random_(seed), broken_(broken) {
    copies_.resize(3 + random_.Below(3));
    for (size_t i = 0; i < copies_.size(); ++i) next_.push_back({{i + 1, 1}, 1});
  }

  std::string Play() {
    for (int i = 0; i < 150 && failure_.empty(); ++i) {
      const size_t node = AnyNode();
      if (random_.Chance(2, 5)) {
        Write(node);
      } else {
        Disturb(node);
      }
      Check(copies_[node]);
      CheckQuestion(copies_[AnyNode()], copies_[AnyNode()]);
    }
    for (size_t i = 0; i < 2 * copies_.size(); ++i) {
      for (const Side& other : copies_) Receive(i % copies_.size(), Side(other));
    }
    CheckEnd();
    return failure_;
  }

 private:
  struct Message {
    size_t to;
    Side delta;
  };

  void Fail(const std::string& what) {
    if (failure_.empty()) failure_ = what;
  }
  size_t AnyNode() { return random_.Below(copies_.size()); }

  CausalContext ContextOf(const Dots& numbers) const {
    CausalContext context;
    for (size_t i = 0; i < dots_.size(); ++i) {
      if (numbers.test(i)) context.Add(dots_[i]);
    }
    return context;
  }

  // An event ends all puts that its minter has seen in the elements.
  void NoteEnded(const Dots& seen, size_t element) { ended_ |= seen & puts_[element]; }

  void Write(size_t node) {
    Side& copy = copies_[node];
    Events events{.next = next_[node], .time = ++time_, .operation = time_};
    ModelPlain delta;
    const uint64_t programs = 1 + random_.Below(3);
    for (uint64_t i = 0; i < programs; ++i) delta = Merged(delta, WriteOne(&copy, &events));
    next_[node] = events.next;
    if (broken_ == "uncovered" && events.delta.elements) ForgetCovers(&events.delta);
    if (broken_ == "joinall") events.delta.context.Join(SeenIn(events.delta));
    const Side sent{events.delta, delta};
    for (size_t i = 0; i < copies_.size(); ++i) {
      const uint64_t luck = i == node ? 99 : random_.Below(100);
      if (luck < 55) Receive(i, sent);
      if (luck >= 55 && luck < 85) late_.push_back({i, sent});
    }
    // The minter has applied its events already. Merging them changes nothing.
    if (random_.Chance(1, 3)) Receive(node, sent);
  }

  // Returns the delta of the plain replica, which merges it here.
  ModelPlain WriteOne(Side* copy, Events* events) {
    const std::string value = ToString(events->next);
    const ModelPlain& minter = copy->plain;
    Dots event;
    event.set(dots_.size());
    dots_.push_back(events->next);
    ModelPlain delta;
    delta.known = event;
    const uint64_t luck = random_.Below(100);
    size_t element = 1 + random_.Below(kElements - 1);
    if (luck < 12) {
      const bool puts = luck < 5;
      for (size_t i = 0; i < kElements; ++i) NoteEnded(minter.Seen(), i);
      delta.known |= minter.known;
      delta.cover = minter.Seen();
      if (puts) Put(kString, event, &delta);
      Sibling sibling;
      sibling.kind = puts ? Kind::kValue : Kind::kTombstone;
      sibling.bytes = puts ? value : "";
      ReplaceAll(std::move(sibling), &copy->object, events);
      if (broken_ == "partly" && copy->object.elements) {
        events->delta.context.Join(SeenIn(events->delta));
      }
    } else if (luck < 20 && minter.entries[kString].any()) {
      NoteEnded(minter.entries[kString], kString);
      delta.covers[kString] = minter.entries[kString];
      EndValues(&copy->object, events);
    } else {
      NoteEnded(minter.SeenIn(element), element);
      delta.covers[element] = minter.SeenIn(element);
      std::optional<Entry> entry;
      if (luck < 70) {
        Put(element, event, &delta);
        entry = Entry();
        entry->value = value;
      }
      ChangeElement(KindOf(element), PlainName(element), std::move(entry), &copy->object, events);
    }
    copy->plain = Merged(copy->plain, delta);
    return delta;
  }
  void Put(size_t element, const Dots& event, ModelPlain* delta) {
    delta->entries[element] = event;
    puts_[element] |= event;
  }

  // Between the writes, deltas arrive late or twice. Nodes lose their data and begin a new birth.
  void Disturb(size_t node) {
    const uint64_t luck = random_.Below(100);
    if (luck < 60 && !late_.empty()) {
      const size_t index = random_.Below(late_.size());
      const Message message = late_[index];
      Receive(message.to, message.delta);
      if (random_.Chance(3, 4)) late_.erase(late_.begin() + static_cast<ptrdiff_t>(index));
    } else if (luck < 80) {
      Receive(node, Side(copies_[AnyNode()]));
    } else if (luck < 90) {
      next_[node] = {{next_[node].actor.node, next_[node].actor.birth + 1}, 1};
      if (luck < 85 && IsElsewhere(node)) copies_[node] = {};
    } else if (!late_.empty()) {
      // A node that keeps hints merges them with each other.
      Message& message = late_[random_.Below(late_.size())];
      const Side& other = late_[random_.Below(late_.size())].delta;
      const Side merged{Merge(message.delta.object, other.object),
                        Merged(message.delta.plain, other.plain)};
      message.delta = merged;
    }
  }
  bool IsElsewhere(size_t node) const {
    for (size_t i = 0; i < copies_.size(); ++i) {
      if (i != node && Merged(copies_[i].plain, copies_[node].plain) == copies_[i].plain)
        return true;
    }
    return false;
  }

  Object Merge(Object mine, const Object& theirs) {
    std::string bytes;
    EncodeObject(theirs, &bytes);
    auto decoded = DecodeObject(bytes);
    if (!decoded || *decoded != theirs) {
      Fail("what was sent does not arrive");
      return mine;
    }
    MergeInto(&mine, *std::move(decoded));
    if (broken_ == "forget" && mine.elements) ForgetCovers(&mine);
    return mine;
  }
  static void ForgetCovers(Object* object) {
    Elements* elements = &*object->elements;
    elements->cover.Clear();
    elements->sibling_cover.Clear();
    const auto names =
        elements->NamesOf([](ElementKind, const ElementKey&, const Element& element) {
          return !element.cover.empty();
        });
    for (const ElementName& name : names) {
      Element element = elements->Get(name.kind, name.key());
      element.cover.Clear();
      elements->Set(name.kind, name.key(), element);
    }
    if (elements->empty()) object->elements = {};
  }
  void Receive(size_t node, const Side& delta) {
    copies_[node] = {Merge(copies_[node].object, delta.object),
                     Merged(copies_[node].plain, delta.plain)};
  }

  void Check(const Side& copy) {
    const Object& object = copy.object;
    const Elements none;
    const Elements& elements = object.elements ? *object.elements : none;
    if (object.context != ContextOf(copy.plain.known)) Fail("a replica knows other events");
    if (elements.cover != ContextOf(copy.plain.cover)) Fail("a replica covers other events");
    CausalContext values;
    for (const Sibling& sibling : object.siblings) {
      if (sibling.kind == Kind::kValue) values.Add(sibling.dot);
    }
    if (values != ContextOf(copy.plain.entries[kString])) Fail("a replica has other siblings");
    if (elements.sibling_cover != ContextOf(copy.plain.covers[kString])) {
      Fail("a replica covers other siblings");
    }
    size_t count = 0;
    uint64_t hash = 0;
    for (size_t i = 1; i < kElements; ++i) {
      const Element element = elements.Get(KindOf(i), PlainName(i));
      CausalContext dots;
      for (const Entry& entry : element.entries) {
        dots.Add(entry.dot);
        if (entry.value != ToString(entry.dot)) Fail("an entry has another's value");
      }
      if (dots != ContextOf(copy.plain.entries[i])) Fail("a replica has other entries");
      if (element.cover != ContextOf(copy.plain.covers[i])) Fail("an element has another cover");
      count += element.entries.empty() ? 0 : 1;
      hash += ElementHash(KindOf(i), PlainName(i), element);
    }
    if (elements.Count(ElementKind::kHash) + elements.Count(ElementKind::kList) != count) {
      Fail("a replica has counted wrong");
    }
    Elements heads;
    heads.cover = elements.cover;
    heads.sibling_cover = elements.sibling_cover;
    if (elements.Hash() != hash + heads.Hash()) Fail("a replica has added up wrong");
  }

  void CheckQuestion(const Side& mine, const Side& theirs) {
    if (!LacksNothing(mine.object, theirs.object)) return;
    const ModelPlain merged = Merged(mine.plain, theirs.plain);
    if (merged.known != mine.plain.known || merged.entries != mine.plain.entries) {
      Fail("a node seemed to lack nothing, but a merge changed it");
    }
  }

  void CheckEnd() {
    for (const Side& copy : copies_) {
      Check(copy);
      if (VersionHash({1, 2, 3}, copy.object) != VersionHash({1, 2, 3}, copies_[0].object)) {
        Fail("the nodes differ at the end");
      }
      // A write is gone if it reached no other node before its own node lost all data.
      for (size_t i = 0; i < kElements; ++i) {
        if (copy.plain.entries[i] != (puts_[i] & copy.plain.known & ~ended_)) {
          Fail("at the end the nodes lack a value, or show one that has ended");
        }
      }
    }
  }

  Random random_;
  const std::string_view broken_;
  std::vector<Side> copies_;
  std::vector<Dot> next_;
  std::vector<Message> late_;
  uint64_t time_ = 0;
  std::vector<Dot> dots_;             // by the event's number
  std::array<Dots, kElements> puts_;  // all that were ever put
  Dots ended_;
  std::string failure_;
};

SeedFailures PlayOne(uint64_t seeds, std::string_view broken = {}) {
  return RunSeeds(seeds, [=](uint64_t seed) { return Sides(seed, broken).Play(); });
}

TEST(CollectionRules, ReplicasHoldWhatTheRuleSays) { EXPECT_EQ(PlayOne(2000).example, ""); }

TEST(CollectionRules, EveryBrokenRuleIsFound) {
  EXPECT_GT(PlayOne(50, "joinall").failed, 0)
      << "a receiver takes all that a delta covers for known";
  EXPECT_GT(PlayOne(50, "forget").failed, 0) << "a replica forgets what its covers say";
  EXPECT_GT(PlayOne(50, "uncovered").failed, 0) << "a delta does not say what it replaces";
  EXPECT_GT(PlayOne(300, "partly").failed, 0) << "a DEL claims events that its node saw in part";
}

}  // namespace
}  // namespace cartwheel
