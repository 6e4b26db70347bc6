#include "cluster/messages/option_messages.h"

#include "cluster/messages/message_coding.h"

namespace cartwheel {
namespace coding {

bool Layout(auto& frame, Is<OptionsTold> auto& m) {
  frame.Number(m.run).Number(m.serial).Number(m.heard_run).Number(m.heard_serial);
  return frame.End(m.values) && m.serial != 0;
}

}  // namespace coding

template struct Codec<OptionsTold>;

}  // namespace cartwheel
