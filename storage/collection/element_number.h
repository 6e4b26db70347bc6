// The number that an element shows. The increments of its entries add up as those of
// siblings do (storage/shown.h). A score is such a number, stored as a double.
#pragma once

#include <cstdint>
#include <string>

#include "storage/collection/element.h"
#include "storage/object.h"

namespace cartwheel {

// Whether the element may show another value than that of its newest entry.
bool MayAddUp(const Element& element);
// The entries as clients see them. The element has at least one.
Sibling NumberOf(ElementKind kind, const Element& element);
// For an entry that will get the dot: gives it a counter with cuts. Those are the
// replaced parts that it lacks (storage/successor.h). The counter may be without parts.
void KeepCuts(const Element& replaced, const Dot& dot, Entry* entry);
// NumberOf, for a member of a sorted set.
double ShownScore(const Element& element);

// The inverse of ScoreOf.
std::string BytesOfScore(double score);
// A plain decimal without an exponent, as amounts are written.
std::string TextOfScore(double score);
// Sorts as the scores do. The two zeros are one score.
uint64_t OrderOfScore(double score);
double ScoreOfOrder(uint64_t order);

}  // namespace cartwheel
