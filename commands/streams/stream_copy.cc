#include "commands/streams/stream_copy.h"

#include <string>

#include "commands/streams/stream.h"
#include "commands/streams/stream_group.h"

namespace cartwheel {

void CopyStream(Collection* from, Collection* to) {
  Stream source(from);
  Stream copy(to);
  StreamHead head = source.ReadHead();
  // No node has added the copied entries, so no group searches them for late ones.
  head.adders = {{Actor(), head.last, head.Added()}};
  copy.PutHead(head);
  for (const std::string& name : GroupsOf(&source)) {
    StreamGroup group(source, name);
    StreamGroup(copy, name).CopyFrom(&group);
  }
  ForEachIn(&source, kStreamEntries, [&](Stream::Cursor& at) {
    to->Put(at.name(), at.value());
    return true;
  });
}

}  // namespace cartwheel
