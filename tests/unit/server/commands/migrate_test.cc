#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "server/connections/conversation.h"
#include "server/options/secrets.h"
#include "tests/unit/server/pipeline/pipeline_fixture.h"

namespace cartwheel {
namespace {

using MigrateTest = PipelineTest;

TEST_F(MigrateTest, OnlyKeysThatTheTargetHasTakenAreDeleted) {
  uint64_t operation = 0;
  core_.server()->converse = [&](uint64_t id, const std::shared_ptr<Conversation>& conversation) {
    operation = id;
    conversation->replies = {"+OK", "+OK", "-BUSYKEY", "+OK"};
    conversation->failure = "timeout";
  };
  Send("MIGRATE host 1 \"\" 0 0 AUTH KEYS KEYS a b a c\r\n");
  ASSERT_EQ(core_.Waiting(), "abc");
  ReadAnswer found;
  found.object.siblings.emplace_back().bytes = "value";
  for (const char* key : {"a", "b", "c"}) core_.Fail(key, found);
  core_.server()->calls.Deliver({operation, 0, Done{}});
  EXPECT_EQ(core_.Waiting(), "b");
  core_.AnswerAll();
  EXPECT_EQ(Output(), "-ERR Target instance replied with error: BUSYKEY\r\n");
}

TEST_F(MigrateTest, PasswordsAreNotShown) {
  std::vector<std::string> words = {"migrate", "h", "1",    "auth", "0", "0",   "auth2",
                                    "u",       "p", "COPY", "AUTH", "p", "AUTH"};
  std::vector<std::string> shown = words;
  shown[7] = shown[8] = shown[11] = "(redacted)";
  HideSecrets(*FindCommand("migrate"), words);
  EXPECT_EQ(words, shown);
}

}  // namespace
}  // namespace cartwheel
