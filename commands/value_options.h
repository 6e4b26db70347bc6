// ValueOptions: the options about the encodings of values, and about the shape of new ones. The
// server reads them, and programs use them. Each field has its option's name. Plain data.
#pragma once

#include <cstdint>

namespace cartwheel {

struct ValueOptions {
  // Redis keeps collections with more or longer elements in another encoding. Here these limits
  // decide only OBJECT ENCODING, and the order of listing (commands/collections/listed_order.h).
  uint64_t hash_max_listpack_entries = 512;
  uint64_t hash_max_listpack_value = 64;
  int32_t list_max_listpack_size = -2;  // elements; -1 to -5: 4, 8, 16, 32 or 64 KiB
  uint64_t set_max_intset_entries = 512;
  uint64_t set_max_listpack_entries = 128;
  uint64_t set_max_listpack_value = 64;
  uint64_t zset_max_listpack_entries = 128;
  uint64_t zset_max_listpack_value = 64;
  // XTRIM with ~ removes this many entries at a time.
  uint64_t stream_node_max_entries = 100;
  uint64_t hll_sparse_max_bytes = 3000;
  // Of a Bloom filter that BF.ADD makes.
  double bf_error_rate = 0.01;
  uint64_t bf_initial_size = 100;
  uint32_t bf_expansion_factor = 2;
};

}  // namespace cartwheel
