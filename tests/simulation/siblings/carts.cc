#include "tests/simulation/siblings/carts.h"

#include <string_view>
#include <utility>
#include <vector>

#include "storage/shown.h"
#include "tests/simulation/programs.h"

namespace cartwheel::sim {
namespace {

// Whether the value is there, perhaps with what APPEND has added.
bool HasValueOf(const std::set<std::string>& values, const std::string& value) {
  const auto next = values.lower_bound(value);
  return next != values.end() && (*next == value || next->starts_with(value + "+"));
}

}  // namespace

std::set<std::string> ValuesOf(Object object) {
  UniteSiblings(&object, {});
  std::set<std::string> values;
  for (const Sibling& version : object.siblings) {
    if (IsShown(object, version, {})) values.emplace(version.bytes.view());
  }
  return values;
}

// An empty value deletes.
AnyOperation Cart::Write(Device* device, const std::string& value) const {
  if (!uses_programs_) {
    return PutOperation{key_, device->context, value.empty() ? Kind::kTombstone : Kind::kValue,
                        Bytes(std::string(value))};
  }
  std::vector<std::string_view> words{value.empty() ? "dyn.del" : "dyn.put", key_.bytes,
                                      device->token};
  if (!value.empty()) words.push_back(value);
  if (habit_ == Habit::kConditional) words.push_back("IFCURRENT");
  return MakeProgram(key_, words);
}

AnyOperation Cart::Draw(Random* random, Request* request) {
  ++requests_;
  if (random->Chance(1, 16)) {
    request->is_neutral = true;
    if (requests_ % 2 == 0) return MakeProgram(key_, {"append", key_.bytes, "+"});
    // It copies each version, and lets none expire during the run.
    return MakeProgram(key_, {"expire", key_.bytes, std::to_string(300'000'000 + requests_)});
  }
  request->device = random->Below(devices_.size());
  Device& device = devices_[request->device];
  request->reads =
      (habit_ == Habit::kReads || habit_ == Habit::kConditional) && random->Chance(2, 5);
  if (request->reads) {
    if (uses_programs_) return MakeProgram(key_, {"dyn.get", key_.bytes});
    return ReadOperation{key_};
  }
  const bool deletes = habit_ == Habit::kForgets ? device.has_put : random->Chance(1, 8);
  if (!deletes) request->value = "v" + std::to_string(requests_);
  if (habit_ == Habit::kConditional) request->token = device.token;
  replaceable_.insert(device.seen.begin(), device.seen.end());
  return Write(&device, request->value);
}

bool Cart::Take(const Request& request, const Answer& answer) {
  if (request.is_neutral) return false;
  Device next;
  if (const auto* const read = std::get_if<ReadAnswer>(&answer.result)) {
    next.context = read->object.context;
    next.seen = ValuesOf(read->object);
  } else if (const auto* const put = std::get_if<PutAnswer>(&answer.result)) {
    next.context = put->context;
  } else if (const auto* const program = std::get_if<ProgramAnswer>(&answer.result)) {
    const std::string_view reply = program->outcome.reply;
    if (reply.empty() || reply.starts_with('-')) return false;
    const std::vector<std::string> texts = TextsOf(reply);
    next.token = texts.at(0);
    next.seen.insert(texts.begin() + 1, texts.end());
  } else {
    return false;
  }
  if (!request.value.empty()) {
    acknowledged_.insert(request.value);
    next.seen.insert(request.value);
    next.has_put = true;
  }
  // The empty context is current whenever the key has no value.
  if (!request.token.empty() && !answer.sloppy)
    has_two_winners_ |= !winning_tokens_.insert(request.token).second;
  const bool forgets = habit_ == Habit::kForgets && request.value.empty();
  devices_[request.device] = forgets ? Device() : std::move(next);
  return true;
}

std::optional<std::string> Cart::Lost(const std::set<std::string>& shown) const {
  for (const std::string& value : acknowledged_) {
    if (!HasValueOf(shown, value) && !HasValueOf(replaceable_, value)) return value;
  }
  return std::nullopt;
}

}  // namespace cartwheel::sim
