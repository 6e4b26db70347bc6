// ServerCounters: the counters of INFO. They only grow. Plain data, for the loop's thread only.
#pragma once

#include <cstdint>

namespace cartwheel {

struct ServerCounters {
  uint64_t connections_received = 0;
  uint64_t connections_rejected = 0;
  uint64_t commands_processed = 0;
  uint64_t errors_replied = 0;  // unknown commands, wrong arity, failed operations
  uint64_t input_bytes = 0;
  uint64_t output_bytes = 0;
  uint64_t expired_keys = 0;  // keys of which this node held a copy
  uint64_t evicted_keys = 0;  // likewise
  uint64_t evicted_clients = 0;
  uint64_t lazyfreed_objects = 0;
  uint64_t output_limit_closes = 0;
  uint64_t wrong_passwords = 0;
  uint64_t passwords_not_read = 0;  // their addresses had sent too many wrong ones
  uint64_t busy_refusals = 0;       // commands on data that waited too long
  uint64_t execs_over_slots = 0;
  uint64_t execs_without_isolation = 0;
  uint64_t cold_commands = 0;  // commands that waited for the disk before they began
  uint64_t changes = 0;        // writes of this node's clients that changed something
  uint64_t keyspace_hits = 0;  // counted by the handlers of reads
  uint64_t keyspace_misses = 0;
  // The refusals of ACL LOG, by reason.
  uint64_t denied_logins = 0;
  uint64_t denied_commands = 0;
  uint64_t denied_keys = 0;
  uint64_t denied_channels = 0;
  uint64_t denied_databases = 0;
  uint64_t denied_certificates = 0;
};

}  // namespace cartwheel
