// Story: a text script of commands to a small simulated cluster, in the manner of etcd's. A block
// has command lines, a line of four dashes, and the expected output. A blank line ends it. Lines
// that begin with # are comments. Nothing is random: each message takes one millisecond.
//
//   nodes COUNT [n=N] [r=R] [w=W]       Starts a ring of COUNT nodes, numbered from 1.
//                                       With anti-entropy=on, they compare their data.
//                                       With tombstone-age=10s, they drop dead versions that early.
//                                       With last-release=yes, they run the release before.
//   set NODE KEY VALUE                  Sends a plain SET through that node. Likewise:
//                                       get, del NODE KEY; incr NODE KEY [AMOUNT];
//                                       append, setnx NODE KEY VALUE; expire NODE KEY TIME
//   put NODE KEY ctx=NAME VALUE [as=NAME]
//                                       Sends a DYN.PUT with a named context, or with ctx=none.
//                                       as= names the answer's context. Likewise:
//                                       dyndel NODE KEY ctx=NAME
//   siblings NODE KEY [as=NAME]         Prints all versions of a read. as= names its context.
//   carry NODE FROM TO [nx]             Replaces TO with every version of FROM, as COPY does.
//   rename NODE FROM TO [nx]            Carries, and then deletes the versions that it read.
//   later COMMAND                       Does not wait. Prints the answer when it comes.
//   copies KEY                          Prints each disk's copy, hints too. It asks no node.
//   prefers KEY                         Prints the key's preference list.
//   drop A->B, cut A->B, cut A<->B      Messages vanish. With cut, the connection breaks too.
//   clog A->B TIME                      Messages sent in that time arrive at its end.
//   skew NODE TIME, skew NODE -TIME     The ring's time is so far off at the node.
//   break NODE                          Resets all the node's connections. They may open again.
//   heal                                Ends all drops and cuts.
//   crash NODE [tail|data], start NODE  The process ends, losing its tail or data, or starts again.
//   copy NODE                           Copies the node's disk. `crash NODE copied` restores it.
//   crash-in-commit NODE STAGE          The node ends in its next turn that writes: 0 before the
//                                       control image, 1 before it writes the batch, 2 before
//                                       anything leaves.
//   flip NODE                           Damages any one record on the node's disk.
//   full NODE, room NODE                The disk refuses new values, or takes them again.
//   pause NODE TIME, tick TIME          A TIME looks like 50ms or 10s.
//   trace on, trace off                 Prints messages about keys as they arrive, or stops that.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace cartwheel::sim {

struct StoryBlock {
  std::string before;  // blank lines and remarks
  std::vector<std::string> commands;
  std::string expected;
};

std::vector<StoryBlock> ParseStory(std::string_view text);
std::string FormatStory(const std::vector<StoryBlock>& blocks);

// Returns the same blocks, with the commands' real output.
std::vector<StoryBlock> PlayStory(const std::vector<StoryBlock>& blocks);

}  // namespace cartwheel::sim
