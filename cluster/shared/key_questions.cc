#include "cluster/shared/key_questions.h"

namespace cartwheel {

KeyQuestions::Pending KeyQuestions::Ask(const Asked& operation) {
  unsent_.emplace_back(++last_id_, operation);
  return open_[last_id_] = std::make_shared<std::optional<Answer>>();
}

KeyQuestions::Pending KeyQuestions::Expect(ClientOp* op) {
  op->id = kFirstOwnOperation + ++expected_;
  return open_[op->id] = std::make_shared<std::optional<Answer>>();
}

void KeyQuestions::TakeAnswers(std::vector<Answer>* answers) {
  for (auto answer = answers->begin(); answer != answers->end();) {
    const auto question = open_.extract(answer->id);
    if (question) *question.mapped() = std::move(*answer);
    answer = question ? answers->erase(answer) : answer + 1;
  }
}

}  // namespace cartwheel
