#include "cluster/quorum/ranges/disputed_page.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "storage/collection/liveness.h"
#include "storage/conflict.h"

namespace cartwheel {

bool DisputedPage::Advance(NodeContext* context, const NodeStep& step) {
  if (read != nullptr) {
    if (!read->has_value()) return false;
    CHECK(settled < disputed.size());
    // If the read fails, the key stays in the page: a scan must not skip a live key.
    if (const auto* const found = std::get_if<ReadAnswer>(&(*read)->result)) {
      const View view = context->ViewOf(db, step.now).ForClients();
      const bool is_wanted = !conflicts || IsInConflict(found->object, view);
      page.keys[disputed[settled]].type = is_wanted ? TypeOf(found->object, view) : KeyType::kNone;
    }
    after = std::max(after, (*read)->after);
    ++settled;
  }
  // If the database has turned strict meanwhile, no read may repair its keys.
  if (settled < disputed.size() && !context->state->strict.contains(db)) {
    const auto place = [&](size_t index) {
      return ToCursor(context->Locate(db, page.keys[index].key).position);
    };
    const size_t next = disputed[settled];
    if (settled == 0 || step.now.mono_us < late_us || place(next) == place(next - 1)) {
      read = context->key_questions.Ask(
          ReadOperation{.key = {db, page.keys[next].key}, .r = r, .peeks = true});
      return false;
    }
    page.cursor = place(next);
    page.keys.resize(next);
  }
  std::erase_if(page.keys, [](const auto& key) { return key.type == KeyType::kNone; });
  step.effects->answers.push_back({client, after, std::move(page)});
  return true;
}

}  // namespace cartwheel
