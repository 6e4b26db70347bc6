#include "tests/unit/server/pipeline/pipeline_fixture.h"

namespace cartwheel {
namespace {

constexpr std::string_view kWrong =
    "-WRONGPASS invalid username-password pair or user is disabled.\r\n";
constexpr std::string_view kNoAuth = "-NOAUTH Authentication required.\r\n";

// A client of a server with a password.
class AuthenticationTest : public PipelineTest {
 protected:
  AuthenticationTest() {
    core_.server()->options.requirepass = "secret";
    pipeline_ = std::make_unique<Pipeline>(core_.server(), [this] { ++woken_; });
  }
  void Pass(int64_t us) {
    core_.server()->now.mono_us += us;
    core_.server()->timers.RunDue(core_.server()->now.mono_us);
  }
};

TEST_F(AuthenticationTest, ARightPasswordIsAnsweredAtOnce) {
  Send("AUTH secret\r\nPING\r\nRESET\r\nHELLO 2 AUTH default secret SETNAME n\r\nPING\r\n");
  const std::string output = Output();
  EXPECT_TRUE(output.starts_with("+OK\r\n+PONG\r\n+RESET\r\n*")) << output;
  EXPECT_TRUE(output.ends_with("\r\n+PONG\r\n")) << output;
  EXPECT_EQ(pipeline_->session().name, "n");
}

TEST_F(AuthenticationTest, AWrongOneIsAnsweredLateAndHoldsUpItsConnection) {
  int64_t delay_us = 50'000;
  for (const std::string_view command :
       {"AUTH guess", "HELLO 3 AUTH default guess", "AUTH nobody secret"}) {
    Send(std::string(command) + "\r\nPING\r\n");
    Pass(delay_us - 1);
    EXPECT_EQ(Output(), "") << command;
    Pass(1);
    EXPECT_EQ(Output(), std::string(kWrong) + std::string(kNoAuth)) << command;
    delay_us *= 2;
  }
  EXPECT_EQ(core_.server()->counters.wrong_passwords, 3u);
}

TEST_F(AuthenticationTest, AfterManyGuessesTheRightOneWaitsForItsTurn) {
  for (uint64_t guess = 1; guess <= 8; ++guess) core_.server()->passwords.NoteWrong("", guess, 0);
  // The parser reads the next command with the limits of an authenticated client.
  Send("AUTH secret\r\n*2\r\n$4\r\nECHO\r\n$20000\r\n" + std::string(20000, 'x') + "\r\n");
  EXPECT_EQ(Output(), "");
  Pass(PasswordGuard::kGuessEveryUs);
  EXPECT_EQ(Output(), "+OK\r\n$20000\r\n" + std::string(20000, 'x') + "\r\n");
}

TEST_F(AuthenticationTest, NobodyWaitsLongerThanTwoSecondsForHisTurn) {
  Send("AUTH secret\r\n");
  EXPECT_EQ(Output(), "+OK\r\n");
  for (uint64_t guess = 1; guess <= 8; ++guess) core_.server()->passwords.NoteWrong("", guess, 0);
  Send("AUTH secret\r\n");
  for (uint64_t guess = 9; guess <= 16; ++guess) {  // others are always quicker
    core_.server()->now.mono_us += PasswordGuard::kGuessEveryUs;
    core_.server()->passwords.NoteWrong("", guess, core_.server()->now.mono_us);
    core_.server()->timers.RunDue(core_.server()->now.mono_us);
  }
  EXPECT_EQ(Output(), "-ERR too many wrong passwords came from this address, try again later\r\n");
  EXPECT_EQ(core_.server()->counters.passwords_not_read, 1u);
}

TEST_F(AuthenticationTest, AClientThatLeavesMeanwhileIsForgotten) {
  Send("AUTH guess\r\n");
  pipeline_.reset();
  Pass(50'000);
  EXPECT_EQ(core_.server()->timers.size(), 0u);
}

TEST_F(AuthenticationTest, AStrangersRepliesDoNotPileUp) {
  std::string lines;
  for (int i = 0; i < 2000; ++i) lines += "PING\r\n";
  Send(lines.substr(0, 8000));
  EXPECT_LT(pipeline_->output_bytes(), 5u << 10);
  EXPECT_FALSE(pipeline_->WantsInput());
  std::string output;
  while (true) {
    const std::string more = Output();
    if (more.empty()) break;
    output += more;
  }
  EXPECT_EQ(output.size(), 1333 * kNoAuth.size());
}

}  // namespace
}  // namespace cartwheel
