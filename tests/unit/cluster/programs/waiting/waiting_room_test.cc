#include "cluster/programs/waiting/waiting_room.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace cartwheel {
namespace {

constexpr size_t kAll = SIZE_MAX;

Ticket TicketOf(TicketId id, uint64_t since, const std::vector<std::string>& keys,
                KeyType type = KeyType::kList) {
  Ticket ticket{id, since, type, {}};
  for (const std::string& key : keys) ticket.keys.push_back({0, key});
  return ticket;
}

class WaitingRoomTest : public ::testing::Test {
 protected:
  std::vector<TicketId> Wake(const std::string& key, size_t count, KeyType type = KeyType::kList) {
    return room_.Wake({0, key}, type, count);
  }
  using Ids = std::vector<TicketId>;
  WaitingRoom room_;
};

TEST_F(WaitingRoomTest, TheLongestWaitIsWokenFirst) {
  room_.Enter(TicketOf({2, 7}, 30, {"a"}));
  room_.Enter(TicketOf({1, 8}, 20, {"a"}));
  room_.Enter(TicketOf({3, 9}, 10, {"a"}));
  EXPECT_EQ(Wake("a", 2), (Ids{{3, 9}, {1, 8}}));
  EXPECT_EQ(Wake("a", 3), (Ids{{2, 7}}));
}

TEST_F(WaitingRoomTest, AnElementWakesOneClientUntilThatHasCome) {
  room_.Enter(TicketOf({1, 1}, 1, {"a"}));
  room_.Enter(TicketOf({1, 2}, 2, {"a"}));
  EXPECT_EQ(Wake("a", 1), (Ids{{1, 1}}));
  EXPECT_EQ(Wake("a", 1), Ids{});
  EXPECT_TRUE(room_.IsWoken({1, 1}));
  room_.Leave({1, 1});
  EXPECT_EQ(Wake("a", 1), (Ids{{1, 2}}));
}

TEST_F(WaitingRoomTest, AWokenClientIsNotWokenForAnotherKey) {
  room_.Enter(TicketOf({1, 1}, 1, {"a", "b"}));
  room_.Enter(TicketOf({1, 2}, 2, {"b"}));
  EXPECT_EQ(Wake("a", 1), (Ids{{1, 1}}));
  EXPECT_EQ(Wake("b", 1), (Ids{{1, 2}}));
}

TEST_F(WaitingRoomTest, AClientThatFindsNothingKeepsItsPlace) {
  room_.Enter(TicketOf({1, 1}, 1, {"a"}));
  room_.Enter(TicketOf({1, 2}, 2, {"a"}));
  EXPECT_EQ(Wake("a", 1), (Ids{{1, 1}}));
  room_.Leave({1, 1});
  room_.Enter(TicketOf({1, 1}, 1, {"a"}));
  EXPECT_EQ(Wake("a", 1), (Ids{{1, 1}}));
}

TEST_F(WaitingRoomTest, TheTypeOfTheKeyCounts) {
  room_.Enter(TicketOf({1, 1}, 1, {"a"}, KeyType::kSortedSet));
  room_.Enter(TicketOf({1, 2}, 2, {"a"}));
  room_.Enter(TicketOf({1, 3}, 3, {"a"}, KeyType::kNone));
  EXPECT_TRUE(room_.Awaits({0, "a"}, KeyType::kSortedSet));
  EXPECT_FALSE(room_.Awaits({0, "a"}, KeyType::kHash));
  EXPECT_FALSE(room_.Awaits({1, "a"}, KeyType::kSortedSet));
  EXPECT_EQ(Wake("a", 9), (Ids{{1, 2}}));
  EXPECT_EQ(Wake("a", kAll, KeyType::kNone), (Ids{{1, 3}}));
}

TEST_F(WaitingRoomTest, AKeyMayBeNamedTwice) {
  room_.Enter(TicketOf({1, 1}, 1, {"a", "b", "a"}));
  EXPECT_EQ(Wake("a", 2), (Ids{{1, 1}}));
  room_.Leave({1, 1});
  EXPECT_TRUE(room_.empty());
  EXPECT_FALSE(room_.Awaits({0, "a"}, KeyType::kList));
  EXPECT_FALSE(room_.Awaits({0, "b"}, KeyType::kList));
}

TEST_F(WaitingRoomTest, ATicketReplacesTheOneOfItsName) {
  room_.Enter(TicketOf({1, 1}, 1, {"a"}));
  room_.Enter(TicketOf({1, 1}, 1, {"b"}));
  EXPECT_EQ(room_.size(), 1);
  EXPECT_EQ(Wake("a", 1), Ids{});
  EXPECT_EQ(Wake("b", 1), (Ids{{1, 1}}));
}

TEST_F(WaitingRoomTest, NodesCompareTheTicketsThatAreNotWoken) {
  room_.Enter(TicketOf({1, 5}, 1, {"a"}));
  room_.Enter(TicketOf({1, 6}, 2, {"a"}));
  room_.Enter(TicketOf({2, 7}, 3, {"a"}));
  EXPECT_EQ(room_.SumOf(1), TicketSum(5) + TicketSum(6));
  EXPECT_EQ(room_.TicketsOf(1), (Ids{{1, 5}, {1, 6}}));
  Wake("a", 1);
  EXPECT_EQ(room_.SumOf(1), TicketSum(6));
  EXPECT_EQ(room_.SumOf(3), 0);
}

TEST_F(WaitingRoomTest, ItHasABound) {
  EXPECT_TRUE(room_.HasRoomFor(WaitingRoom::kMostPlaces));
  room_.Enter(TicketOf({1, 5}, 1, {"a"}));
  EXPECT_FALSE(room_.HasRoomFor(WaitingRoom::kMostPlaces));
  room_.Leave({1, 5});
  EXPECT_TRUE(room_.HasRoomFor(WaitingRoom::kMostPlaces));
}

}  // namespace
}  // namespace cartwheel
