// ScriptKeys lists a database for one run of a script at its home. If the round has confirmed the
// whole slot, the home's own copy answers. Otherwise the script runs in slices, and pauses while R
// replicas answer, as they do for a client's SCAN (Dynamo, section 4.5). The loop's thread.
#pragma once

#include <cstdint>
#include <optional>

#include "cluster/shared/node_context.h"
#include "commands/key_source.h"

namespace cartwheel {

class ScriptKeys final : public KeySource {
 public:
  ScriptKeys(NodeContext* context, uint16_t slot, uint8_t r, const Now& now, bool is_confirmed)
      : context_(context), slot_(slot), r_(r), now_(now), is_confirmed_(is_confirmed) {}

  bool Covers(uint32_t db) const override;
  std::optional<KeyPage> List(uint32_t db, uint64_t cursor, uint32_t count,
                              WorkMeter* meter) override;
  std::optional<uint64_t> Count(uint32_t db, WorkMeter* meter) override;
  bool IsCounted(const KeyName& key) const override;
  uint64_t CursorOf(const KeyName& key) const override;

  // Whether the script has asked the replicas.
  bool has_asked() const { return has_asked_; }

 private:
  bool KnowsSlot() const { return is_confirmed_ && !context_->IsBehind(slot_); }
  std::optional<KeyPage> ListHere(uint32_t db, uint64_t cursor, uint32_t count, WorkMeter* meter);
  template <typename T>
  std::optional<T> Await(const KeyQuestions::Asked& operation, WorkMeter* meter);

  NodeContext* context_;
  uint16_t slot_;
  uint8_t r_;
  Now now_;
  bool is_confirmed_;
  bool has_asked_ = false;
};

}  // namespace cartwheel
