#include "cluster/search/aggregation.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/memory_budgets.h"
#include "base/work_meter.h"
#include "protocol/reply_writer.h"

namespace cartwheel::searching {
namespace {

// A round costs a pass over the index, and a read for each of its keys. Many clients want only the
// first rows, so the first round has only as many as one slice can test.
constexpr uint64_t kTestedHitWork = 4000;
constexpr uint32_t kRoundGrowth = 8;

void WriteProperty(ReplyWriter reply, const aggregate::Value& value) {
  using Type = aggregate::Value::Type;
  if (!value.exists()) return reply.Null();
  if (value.type == Type::kText) return reply.Bulk(value.text);
  if (value.type == Type::kNumber) return reply.Bulk(value.AsText());
  reply.Array(value.list.size());
  for (const aggregate::Value& element : value.list) WriteProperty(reply, element);
}

}  // namespace

SearchAnswer RefusalOf(std::string error) {
  SearchAnswer answer{std::make_shared<SearchFindings>()};
  answer.findings->outcome = SearchFindings::Outcome::kRefused;
  answer.findings->error = std::move(error);
  return answer;
}

SearchAnswer AnswerOfReply(std::string reply) {
  SearchAnswer answer{std::make_shared<SearchFindings>()};
  answer.findings->reply = std::move(reply);
  return answer;
}

Aggregation::Aggregation(const ClientSearch::Uses& uses, SearchOperation&& operation)
    : uses_(uses), turn_(uses.turn), operation_(std::move(operation)) {
  search_ = std::make_unique<ClientSearch>(
      uses_, 0, SearchOperation{operation_.verb, operation_.r, 0, operation_.db, operation_.name});
  BeginPage(0, operation_.is_resp3);
}

void Aggregation::BeginPage(uint32_t rows, bool is_resp3) {
  answer_ = {0, answer_.after, Done{}};
  began_us_ = turn_->now_us;
  wanted_rows_ = rows;
  operation_.is_resp3 = is_resp3;
}

void Aggregation::Refuse(std::string error) {
  answer_.result = RefusalOf(std::move(error));
  has_failed_ = true;
}

std::shared_ptr<SearchFindings> Aggregation::AwaitSearch() {
  std::optional<Answer> answer = search_->Advance();
  if (!answer) return nullptr;
  const bool may_shrink = search_->is_too_large() && round_.limit > 1;
  search_.reset();
  answer_.after = std::max(answer_.after, answer->after);
  answer_.sloppy = answer_.sloppy || answer->sloppy;
  const auto* const found = std::get_if<SearchAnswer>(&answer->result);
  if (found != nullptr && found->findings->outcome == SearchFindings::Outcome::kDone)
    return found->findings;
  if (may_shrink && !pipeline_->plan().nearest) {
    round_.limit = std::max(round_.limit / kRoundGrowth, 1U);
    turn_->WakeIn(0);
    return nullptr;
  }
  answer_.result = std::move(answer->result);
  has_failed_ = true;
  return nullptr;
}

const aggregate::Plan* Aggregation::Prepare() {
  if (pipeline_) return &pipeline_->plan();
  const auto findings = has_failed_ ? nullptr : AwaitSearch();
  if (!findings) return nullptr;
  definition_ = findings->definition;
  operation_.name = definition_->name;
  const std::vector<std::string> words = std::exchange(operation_.words, {});
  auto plan = operation_.verb == SearchOperation::Verb::kTagValues
                  ? aggregate::PlanTagValues(*definition_, words.at(0))
                  : aggregate::PlanAggregation(
                        definition_, std::vector<std::string_view>(words.begin(), words.end()),
                        turn_->context->state->level);
  if (!plan) {
    Refuse(std::move(plan.error()));
    return nullptr;
  }
  turn_->Spend(kCommandWork + plan->bytes);
  const uint64_t hits = turn_->context->options.programs.slice_work / kTestedHitWork;
  round_.limit = plan->nearest.value_or(std::clamp<uint64_t>(hits, 1, kMostSearchResults));
  round_.is_by_key = !plan->nearest;
  round_.lists_tags = plan->lists_tags;
  round_.keeps_quotes = plan->keeps_quotes;
  pipeline_ = std::make_unique<aggregate::Pipeline>(*std::move(plan));
  return &pipeline_->plan();
}

void Aggregation::StartRound() {
  SearchOperation query = operation_;
  query.verb = SearchOperation::Verb::kQuery;
  query.words = pipeline_->plan().search;
  search_ = std::make_unique<ClientSearch>(uses_, 0, std::move(query), round_);
}

void Aggregation::EndRound(SearchFindings* findings) {
  if (findings->definition->hash != definition_->hash)
    return Refuse("ERR the index was dropped during this aggregation: send it again");
  std::vector<aggregate::Document> documents;
  documents.reserve(findings->hits.size());
  const size_t round_bytes = turn_->context->options.budgets.AggregatedRound();
  size_t bytes = 1;
  for (SearchFindings::Hit& hit : findings->hits) {
    // The limit was a guess. If it was far too high, the next round fetches the rest again.
    if (round_.is_by_key && bytes > 2 * round_bytes) break;
    documents.push_back({std::move(hit.key), hit.score, std::move(hit.contents)});
    bytes += SizeOf(documents.back());
  }
  turn_->Spend(kReadElementWork * documents.size());
  const bool are_last = !round_.is_by_key || (documents.size() == findings->hits.size() &&
                                              documents.size() < round_.limit);
  if (!are_last) {
    round_.after = SearchHit{"", documents.back().key};
    const size_t most = std::min(kRoundGrowth * round_.limit, kMostSearchResults);
    round_.limit =
        static_cast<uint32_t>(std::clamp<size_t>(round_bytes * documents.size() / bytes, 1, most));
  }
  pipeline_->Feed(std::move(documents), findings->total, are_last);
}

void Aggregation::WriteRow(const aggregate::Row& row) {
  const size_t before = body_.size();
  ReplyWriter reply(&body_, operation_.is_resp3 ? Resp::k3 : Resp::k2);
  ++rows_;
  if (round_.lists_tags) {
    WriteProperty(reply, row[0]);
  } else {
    size_t count = 0;
    pipeline_->Show(row, [&count](std::string_view, const aggregate::Value&) { ++count; });
    if (operation_.is_resp3) {
      reply.Map(2);
      reply.Simple("extra_attributes");
    }
    reply.Map(count);
    pipeline_->Show(row, [&reply](std::string_view name, const aggregate::Value& value) {
      reply.Bulk(name);
      WriteProperty(reply, value);
    });
    if (operation_.is_resp3) {
      reply.Simple("values");
      reply.Array(0);
    }
  }
  constexpr uint64_t kWorkPerByte = 4;
  turn_->Spend(kReadElementWork + kWorkPerByte * (body_.size() - before));
}

bool Aggregation::FillPage() {
  using State = aggregate::Pipeline::State;
  const uint32_t page_rows = wanted_rows_ != 0 ? wanted_rows_ : pipeline_->plan().page_rows;
  const size_t page_bytes = turn_->context->options.budgets.AggregatedRound() / 2;
  aggregate::Row row;
  while (!has_failed_) {
    if (search_) {
      const auto findings = AwaitSearch();
      if (!findings) return false;
      EndRound(findings.get());
      continue;
    }
    if (page_rows != 0 && (rows_ == page_rows || body_.size() >= page_bytes)) return true;
    if (!turn_->MayWork()) return false;
    // The timer must get a look between the parts of a slice.
    const uint64_t granted = std::min<uint64_t>(turn_->work, 100'000);
    uint64_t work = granted;
    const State state = pipeline_->Next(&work, &row);
    turn_->Spend(granted - work);
    is_over_ = state == State::kEnd;
    if (is_over_) return true;
    if (state == State::kRow) WriteRow(row);
    if (state == State::kHungry) StartRound();
    if (state == State::kFailed) Refuse(pipeline_->error());
    if (body_.size() > kMostAggregateReplyBytes)
      Refuse("ERR the reply would take more than 32 MiB: use LIMIT or WITHCURSOR, or load less");
  }
  return false;
}

std::string Aggregation::TakeReply(uint64_t cursor) {
  const Resp version = operation_.is_resp3 ? Resp::k3 : Resp::k2;
  const bool has_cursor = pipeline_->plan().page_rows != 0;
  const auto total = static_cast<int64_t>(pipeline_->total());
  const size_t rows = std::exchange(rows_, 0);
  std::string before;
  ReplyWriter head(&before, version);
  ReplyWriter tail(&body_, version);
  if (has_cursor) head.Array(2);
  if (round_.lists_tags) {
    head.Set(rows);
  } else if (version == Resp::k2) {
    head.Array(1 + rows);
    head.Integer(total);
  } else {
    head.Map(5);
    head.Simple("attributes");
    head.Array(0);
    head.Simple("format");
    head.Simple("STRING");
    head.Simple("results");
    head.Array(rows);
    tail.Simple("total_results");
    tail.Integer(total);
    tail.Simple("warning");
    tail.Array(0);
  }
  if (has_cursor) tail.Integer(is_over_ ? 0 : static_cast<int64_t>(cursor));
  body_.insert(0, before);
  return std::exchange(body_, {});
}

std::optional<Answer> Aggregation::Advance(uint64_t cursor) {
  if (definition_ && definition_->idle_us != 0)
    uses_.catalog->NoteUse({operation_.db, operation_.name}, turn_->step.now.mono_us);
  if (pipeline_ && FillPage()) {
    answer_.result = AnswerOfReply(TakeReply(cursor));
    return answer_;
  }
  if (pipeline_ && !has_failed_) {
    constexpr int64_t kMostTimeoutUs = 600'000'000;
    const int64_t given_us = int64_t{pipeline_->plan().timeout_ms} * 1000;
    const int64_t most_us = given_us != 0 ? std::min(given_us, kMostTimeoutUs) : kMostSearchUs;
    const int64_t left_us = began_us_ + most_us - turn_->now_us;
    turn_->WakeIn(std::min(left_us, turn_->PollUs()));
    if (left_us <= 0) Refuse("Timeout limit was reached");  // Redis's words
  }
  if (!has_failed_) return std::nullopt;
  is_over_ = true;
  search_.reset();
  return answer_;
}

bool Aggregation::HasLostIndex() {
  const KeptIndex* const index = uses_.catalog->Find({operation_.db, operation_.name});
  if (!kept_ && index != nullptr && index->definition()->hash == definition_->hash)
    kept_ = index->definition();
  return kept_ && (index == nullptr || index->definition() != kept_);
}

bool Aggregation::Shed() { return !pipeline_ || pipeline_->Shed(&turn_->work); }

}  // namespace cartwheel::searching
