// Pipeline runs a Plan over the documents that its owner feeds it. It knows no index, ring or
// protocol. It works only within a budget, and can stand still for any time.
#pragma once

#include <absl/functional/function_ref.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "search/aggregate/stage.h"

namespace cartwheel::aggregate {

// A hit of the plan's search.
struct Document {
  std::string key;
  double score = 0;
  std::vector<std::pair<std::string, std::string>> contents = {};
};

class Pipeline {
 public:
  enum class State : uint8_t { kRow, kEnd, kPaused, kHungry, kFailed };

  explicit Pipeline(Plan plan);
  Pipeline(const Pipeline&) = delete;
  Pipeline& operator=(const Pipeline&) = delete;

  // Call it at the start, and after kHungry. The first call's `matches` counts all documents.
  void Feed(std::vector<Document> documents, uint64_t matches, bool are_last);
  // Lowers `work` by what it has spent.
  State Next(uint64_t* work, Row* row);
  // Gives the names and values that a reply shows of a row.
  void Show(const Row& row, absl::FunctionRef<void(std::string_view, const Value&)> show) const;
  // Frees its memory in slices. Returns true once the destructor is cheap.
  bool Shed(uint64_t* work);

  const Plan& plan() const { return plan_; }
  const std::string& error() const { return account_.error; }
  uint64_t total() const { return account_.total; }
  size_t bytes() const { return plan_.bytes + account_.bytes + loader_.bytes; }

 private:
  // The first stage. It turns documents into rows.
  struct Loader final : Stage {
    Loader(const Plan* of, Account* shared) : plan(*of), account(shared) {}
    Pulled Next(Row* row) override;
    void Load(Document* document, Row* row) const;

    const Plan& plan;
    Account* const account;
    std::vector<Document> documents;
    size_t next = 0;
    size_t bytes = 0;  // of the documents from `next` on
    bool is_fed = false;
    bool has_last = false;
    bool is_hungry = false;
  };

  const Plan plan_;
  Account account_;
  Loader loader_{&plan_, &account_};
  std::vector<std::unique_ptr<Stage>> stages_;
};

size_t SizeOf(const Document& document);

}  // namespace cartwheel::aggregate
