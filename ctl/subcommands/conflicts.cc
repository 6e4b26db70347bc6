// cartwheelctl conflicts: lists the keys that have several different values (DYN.CONFLICTS). It
// prints each page as it comes, so its memory does not grow with the number of conflicts.
#include <fmt/format.h>

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/text.h"
#include "ctl/frame/connection.h"
#include "ctl/frame/stop.h"
#include "ctl/subcommands/table.h"

namespace cartwheel::ctl {
namespace {

constexpr Argument kConflictsArguments[] = {
    {"--db", "N", "only this database (default: all)"},
    {"--match", "PATTERN", "only the keys that match this pattern of SCAN"},
};

// It is small, because the node reads all values of a page's keys.
constexpr std::string_view kConflictsPerPage = "100";

size_t CountDifferentValues(const Reply& versions) {
  if (versions.elements.size() != 2) return 0;
  std::set<std::string_view> values;
  for (const Reply& value : versions.elements[1].elements) values.insert(value.text);
  return values.size();
}

class ConflictLister {
 public:
  ConflictLister(Connection* node, std::string pattern, Console* console)
      : node_(node), pattern_(std::move(pattern)), console_(console) {}

  Result<void> ListOne(uint32_t db) {
    if (db != 0) {
      const auto selected = node_->Call({"SELECT", std::to_string(db)});
      if (!selected) return std::unexpected(selected.error());
    }
    return ListSelected(db);
  }

  // Only SELECT tells the number of databases to a user who is no administrator.
  Result<void> ListAll() {
    for (uint32_t db = 0;; ++db) {
      if (auto listed = ListOne(db); !listed) {
        const std::string& why = listed.error().message;
        if (db != 0 && why.ends_with("DB index is out of range")) return {};
        return listed;
      }
    }
  }

  uint64_t count() const { return count_; }

 private:
  Result<void> ListSelected(uint32_t db) {
    std::string cursor = "0";
    do {
      if (StopRequested()) return Interrupted();
      const auto page =
          node_->Call({"DYN.CONFLICTS", cursor, "MATCH", pattern_, "COUNT", kConflictsPerPage});
      if (!page) return std::unexpected(page.error());
      if (page->elements.size() != 2) {
        return Error(ErrorCode::kInvalid, "the reply to DYN.CONFLICTS has no cursor");
      }
      if (auto listed = ListPage(db, page->elements[1].elements); !listed) return listed;
      if (console_->has_lost_output()) return Error(ErrorCode::kIo, "cannot print the list");
      cursor = page->elements[0].text;
    } while (cursor != "0");
    return {};
  }

  Result<void> ListPage(uint32_t db, const std::vector<Reply>& keys) {
    for (const Reply& key : keys) node_->Send({"DYN.GET", key.text});
    for (const Reply& key : keys) {
      const auto versions = node_->Receive();
      if (!versions) return std::unexpected(versions.error());
      // Since the page was made, a client may have settled the key, or made a collection of it.
      if (versions->is_error() && !versions->text.starts_with("WRONGTYPE")) {
        return Error(ErrorCode::kInvalid, fmt::format("cannot read {} in database {}: {}",
                                                      Quoted(key.text), db, versions->text));
      }
      const size_t values = CountDifferentValues(*versions);
      if (values > 1) Show(db, key.text, values);
    }
    return {};
  }

  void Show(uint32_t db, std::string_view key, size_t values) {
    if (count_++ == 0) console_->Say("DB     VALUES  KEY");
    std::string line = fmt::format("{:<5}  {:<6}  ", db, values);
    AppendQuoted(key, &line);
    console_->Say(line);
    console_->AddToLongList(
        JsonObject().Add("db", db).Add("key", DistinctText(key)).Add("values", values));
  }

  Connection* const node_;
  const std::string pattern_;
  Console* const console_;
  uint64_t count_ = 0;
};

Result<void> ListConflicts(const Invocation& invocation, Console* console) {
  const auto number = invocation.Number("--db");
  if (!number) return std::unexpected(number.error());
  const std::optional<uint32_t> db = *number;
  const auto node = Connection::Open(invocation.ring);
  if (!node) return std::unexpected(node.error());
  ConflictLister lister(node->get(), invocation.Text("--match", "*"), console);
  console->BeginLongList("conflicts");
  Result<void> listed = db ? lister.ListOne(*db) : lister.ListAll();
  console->result().Add("keys", lister.count());
  if (listed) {
    console->Say(lister.count() == 0
                     ? "No key is in conflict."
                     : Counted(lister.count(), "key is", "keys are") + " in conflict.");
  }
  return listed;
}

}  // namespace

const Subcommand kConflicts = {"conflicts", "List the keys that have several different values",
                               kConflictsArguments, ListConflicts};

}  // namespace cartwheel::ctl
