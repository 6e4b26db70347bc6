#include "server/process/server_host.h"

#include <algorithm>
#include <memory>

#include "commands/scripting/script_engine.h"
#include "server/execution/command.h"
#include "server/statistics/info.h"
#include "server/statistics/readings.h"
#include "server/users/acl_denials.h"

namespace cartwheel {
namespace {

// Whether the handler starts no operation, and needs no connection.
bool AnswersAtOnce(const Command& command) {
  constexpr std::string_view kFamilies[] = {"asking",    "cluster", "command",   "lastsave",
                                            "lolwut",    "memory",  "pubsub",    "readonly",
                                            "readwrite", "slowlog", "commandlog"};
  constexpr std::string_view kWaiting[] = {"cluster|forget", "cluster|getkeysinslot",
                                           "cluster|meet"};
  if (command.short_name() == "help") return true;
  return std::ranges::count(kFamilies, command.name.substr(0, command.name.find('|'))) > 0 &&
         std::ranges::count(kWaiting, command.name) == 0;
}

class ServerHost final : public ScriptHost {
 public:
  explicit ServerHost(Server* server) : server_(server) {}

  int64_t CountReceivers(bool sharded, std::string_view channel, WorkMeter* meter) override {
    if (!sharded) return server_->pubsub.CountReceivers(channel, meter);
    return static_cast<int64_t>(server_->pubsub.SubscribersOf(Subscription::kShard, channel));
  }

  int64_t TimeUs() override { return ShownTimeUs(*server_); }

  bool StaysTogether(uint32_t db) override {
    return server_->node->cluster().state().settings.keys.SlotOfAll(db).has_value();
  }

  std::optional<std::string_view> RealName(std::string_view spoken) override {
    const auto real = server_->options.command_names.RealName(spoken);
    // The script may pause, and CONFIG SET replaces the options. The table's names stay.
    const Command* const command =
        real && real->data() != spoken.data() ? FindCommand(*real) : nullptr;
    return command != nullptr ? command->name : real;
  }

  std::optional<ScriptDenial> Deny(std::string_view rights, std::span<const std::string_view> words,
                                   uint32_t db) override {
    const Command* const command = FindCommand(words);
    CHECK(command != nullptr);
    const User& user = server_->users.WithRights(rights);
    const std::optional<Denial> denial = user.Check(*command, words, db);
    return denial ? std::optional(DenialInScript(user, *denial)) : std::nullopt;
  }

  bool Run(std::span<const std::string_view> words, uint32_t db, ReplyWriter reply) override {
    const Command* const command = FindCommand(words);
    CHECK(command != nullptr);
    if (command->name == "info") {  // with this node's own count of keys
      reply.Verbatim("txt", InfoText(*server_, words.subspan(1)));
      return true;
    }
    if (!AnswersAtOnce(*command)) return false;
    Session session;
    session.db = db;
    session.resp = reply.version();
    Call call(0);
    call.Begin(server_, nullptr, &session, command, false, server_->now.mono_us);
    call.reply_buffer().WriteTo(reply.out());
    call.Run(words, nullptr);
    CHECK(call.outstanding() == 0);
    return true;
  }

 private:
  Server* server_;
};

}  // namespace

void HostScripts(Server* server) {
  ScriptEngine* const engine = server->node->services().scripts;
  engine->set_find_row([](std::span<const std::string_view> words) -> const CommandRow* {
    return FindCommand(words);
  });
  engine->set_host(std::make_unique<ServerHost>(server));
}

}  // namespace cartwheel
