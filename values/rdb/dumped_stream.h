// DumpedStream: all that Redis stores of a stream, including its groups, and its form in a dump.
//
// Grammar (count, string as in values/rdb/dump_reader.h):
//   stream   := nodes:count { key:string listpack:string } length:count last:id [first:id
//               max_deleted:id added:count] groups:count { group } <producers>
//   id       := ms:count sequence:count
//   key      := ms sequence                       8 bytes each, high bytes first; so is a packed id
//   group    := name:string last:id [read:count]
//               pending:count { key delivered:fixed64 times:count }
//               consumers:count { name:string seen:fixed64 <active:fixed64> pending:count { key } }
//               <released:count { key }>          pending entries that no consumer owns
//   producers := duration:count most:count count { name:string count { token:string id } }
//               added:count repeated:count        for XADD IDMP; we pass over them
// Type 15 lacks the parts in square brackets. `active` comes with type 21, `producers` with 26, and
// `released` with 27. We give released entries to the consumer whose name is empty.
//
// A node's listpack has these entries; the ids count from the node's key:
//   node     := alive deleted fields:number { field } 0 { entry }
//   entry    := flags ms sequence ( { value } | fields:number { field value } ) entries-before
//   flags    := 1: deleted, 2: it has the fields of the node, and only its values stand here
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "values/rdb/dump_reader.h"
#include "values/rdb/dump_writer.h"
#include "values/stream_id.h"

namespace cartwheel {

struct DumpedStream {
  struct Entry {
    StreamId id;
    std::string texts;  // fields and values, each as PutBytes writes it
  };
  struct Consumer {
    std::string name;
    int64_t seen_ms = 0;
    int64_t active_ms = -1;  // when it last got an entry; -1: never. Before type 21: seen_ms.
  };
  struct Pending {
    StreamId id;
    int64_t delivered_ms = 0;
    uint64_t deliveries = 0;
    size_t consumer = 0;  // index into the group's consumers
  };
  struct Group {
    std::string name;
    StreamId last;
    std::optional<uint64_t> entries_read;
    std::vector<Consumer> consumers;
    std::vector<Pending> pending;  // by id; none comes twice
  };

  std::vector<Entry> entries;  // by id
  StreamId last;
  StreamId max_deleted;
  uint64_t added = 0;
  std::vector<Group> groups;
  bool knows_reads = true;  // Redis 6 did not count a group's reads
};

// Roughly the bytes that a node stores for a pending entry: two elements, each with the names of
// the group and the consumer.
inline uint64_t PendingBytes(size_t name_bytes) { return 2 * (64 + name_bytes); }
// Roughly the bytes that a node stores for the stream. That can be far more than its dump.
uint64_t RestoredBytes(const DumpedStream& stream);

// `stored` is the type that the caller has written, at most kDumpedActiveStream.
void WriteStream(const DumpedStream& stream, DumpWriter* out, uint8_t stored = kDumpedStream);

// The steps of WriteStream: the count of nodes, each node, and the tail. StreamNodes says which
// entries begin a node. The tail takes the groups and the ids from `stream`, but not its entries.
class StreamNodes {
 public:
  // Call it for each entry, in order. `bytes` is the size of its texts.
  bool Begins(StreamId id, size_t bytes);
  uint64_t count() const { return count_; }

 private:
  uint64_t count_ = 0;
  size_t entries_ = 0;  // of the last node
  size_t bytes_ = 0;
  StreamId last_;
};
void WriteStreamNode(std::span<const DumpedStream::Entry> entries, DumpWriter* out);
void WriteStreamTail(const DumpedStream& stream, uint64_t entries, StreamId first, DumpWriter* out,
                     uint8_t stored = kDumpedStream);

// `stored` is the dump's type. Nothing if the bytes are broken, or if the stream would be longer
// than `most_bytes`.
std::optional<DumpedStream> ReadStream(uint8_t stored, uint64_t most_bytes, DumpReader* in);

// The steps of ReadStream. The first appends the entries of one node, and returns about how many
// bytes they take. If the bytes end too early, it has appended nothing.
std::optional<uint64_t> ReadStreamNode(uint64_t most_bytes, DumpReader* in,
                                       std::vector<DumpedStream::Entry>* entries);
// Reads all that follows the nodes, which had this many entries.
std::optional<DumpedStream> ReadStreamTail(uint8_t stored, uint64_t entries, DumpReader* in);

}  // namespace cartwheel
