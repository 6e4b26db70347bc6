#include "cluster/quorum/operations/operation.h"

namespace cartwheel {

void Operation::Clear() {
  answered = false;
  explain = false;
  is_open_read = has_begun_again = false;
  sloppy = false;
  r = 0;
  w = 0;
  bound = {};
  refused_bytes = 0;
  hedge_us = timeout_us = final_us = again_us = refused_us = kNoDeadline;
  transfer_us = 0;
  forgiven_us = unsettled_us = 0;
  asked_before = 0;
  widened = warm = false;
  client = 0;
  hint_for = 0;
  after = 0;
  placement = 0;
  asked.clear();
  failed.clear();
  read.Begin(position, 0, 0);
  read.use.reset();
  replicas.clear();
  if (type == OperationType::kRead) return;  // a read never uses the fields below
  write.Begin(0);
  open_minter = 0;
  version.Clear();
  if (type == OperationType::kRound) round->Clear();
  put_context.Clear();
  delta.Clear();
  if (type != OperationType::kPut) return;
  is_second = false;
  unreplaced = {};
  hears_until_us = 0;
}

}  // namespace cartwheel
