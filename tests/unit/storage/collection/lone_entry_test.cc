#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "storage/collection/element.h"

namespace cartwheel {
namespace {

std::string BytesOfElement(const Element& element) {
  ActorIndex actors;
  std::string bytes;
  EncodeElement(element, &actors, &bytes);
  return bytes;
}

// Each bit of `form` adds an optional part.
Entry EntryOfForm(unsigned form) {
  Entry entry{.dot = {{1, 2}, 300}, .time = 70'000, .value = "value"};
  if ((form & 1) != 0) entry.expires_at_ms = 5000;
  if ((form & 2) != 0) entry.inserted = {60'000, 200};
  if ((form & 4) != 0) entry.deadline_ms = 6000;
  if ((form & 8) != 0) entry.written = (form & 16) != 0 ? Entry::kFromNothing : 65'000;
  if ((form & 32) == 0) return entry;
  entry.counter = Counter();
  entry.counter->has_cuts = (form & 64) != 0;
  entry.counter->Add(entry.dot, *ParseAmount("7"));
  return entry;
}

TEST(LoneEntry, IsReadFromEachFormAndFromNoPartOfIt) {
  for (unsigned form = 0; form < 128; ++form) {
    const Entry entry = EntryOfForm(form);
    std::string bytes = BytesOfElement({{entry}, {}});
    LoneEntry lone;
    ASSERT_TRUE(ReadLoneEntry(bytes, &lone)) << form;
    EXPECT_TRUE(lone.time == entry.time && lone.expires_at_ms == entry.expires_at_ms &&
                lone.inserted == entry.Inserted() && lone.value == entry.value)
        << form;
    while (!bytes.empty()) {
      bytes.pop_back();
      EXPECT_FALSE(ReadLoneEntry(bytes, &lone));
    }
  }
}

TEST(ElementFacts, OfBytesAreThoseOfTheDecodedElement) {
  Element covered{{EntryOfForm(1)}, {}};
  covered.cover.AddRun({{3, 4}, 1, 2});
  Element two{{EntryOfForm(0), EntryOfForm(1)}, {}};
  ++two.entries[0].time;
  Element removed{{EntryOfForm(32 + 64)}, {}};
  removed.entries[0].deadline_ms = Entry::kRemoved;
  std::vector<Element> elements = {covered, two, removed, {{}, covered.cover}};
  for (unsigned form = 0; form < 128; ++form) elements.push_back({{EntryOfForm(form)}, {}});
  for (const uint64_t earlier_actors : {0, 1, 200}) {
    ActorIndex actors;
    for (uint64_t node = 0; node < earlier_actors; ++node) actors.Note({node, 9});
    for (const Element& element : elements) {
      std::string bytes;
      EncodeElement(element, &actors, &bytes);
      for (const ElementKind kind : {ElementKind::kHash, ElementKind::kChunk}) {
        const ElementKey key{7, "name"};
        EXPECT_TRUE(FactsOf(kind, key, bytes, actors) == FactsOf(kind, key, element, bytes))
            << &element - elements.data();
      }
    }
  }
}

TEST(LoneEntry, TakesAnotherNumberForItsActor) {
  const Element element{{EntryOfForm(127)}, {}};
  const std::string first = BytesOfElement(element);
  for (const size_t number : {0, 1, 127, 128, 300}) {
    ActorIndex actors;
    for (uint64_t node = 0; node < number; ++node) actors.Note({node, 9});
    std::string bytes;
    EncodeElement(element, &actors, &bytes);
    std::string room;
    EXPECT_EQ(WithActor(first, number, &room), bytes);
    EXPECT_EQ(WithActor(bytes, 0, &room), first);
  }
}

TEST(LoneEntry, HasNumbersOfEachLength) {
  for (int bits = 1; bits < 64; ++bits) {
    for (const std::string_view value : {"", "a longer value"}) {
      const uint64_t number = 0xdbe59ca7f3518e6d >> (64 - bits);
      Entry entry{.dot = {{1, 2}, number}, .time = number + 1, .value = value};
      entry.expires_at_ms = static_cast<int64_t>(number);
      if (bits % 2 == 0) entry.inserted = {1, number};
      const std::string bytes = BytesOfElement({{entry}, {}});
      LoneEntry lone;
      ASSERT_TRUE(ReadLoneEntry(bytes, &lone)) << bits;
      EXPECT_TRUE(lone.expires_at_ms == entry.expires_at_ms && lone.inserted == entry.Inserted() &&
                  lone.value == value)
          << bits;
    }
  }
}

TEST(LoneEntry, ATombstoneHasNoScore) {
  Entry entry = EntryOfForm(32 + 64);
  entry.value = ZeroOf(ElementKind::kSortedSet);
  EXPECT_EQ(LoneScoreOf(BytesOfElement({{entry}, {}})), 0);
  entry.deadline_ms = Entry::kRemoved;
  const std::string bytes = BytesOfElement({{entry}, {}});
  EXPECT_EQ(LoneScoreOf(bytes), std::nullopt);
  LoneEntry lone;
  EXPECT_TRUE(ReadLoneEntry(bytes, &lone) && lone.is_tombstone);
}

TEST(LoneEntry, IsNoElementWithTwoEntriesOrACover) {
  LoneEntry lone;
  EXPECT_FALSE(ReadLoneEntry(BytesOfElement({{EntryOfForm(0), EntryOfForm(1)}, {}}), &lone));
  Element covered{{EntryOfForm(0)}, {}};
  covered.cover.AddRun({{3, 4}, 1, 2});
  EXPECT_FALSE(ReadLoneEntry(BytesOfElement(covered), &lone));
}

}  // namespace
}  // namespace cartwheel
