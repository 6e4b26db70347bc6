"""The violations that `rules_test.py --self-test` plants.

Each plant ends with a piece of the finding that it must cause. None means no finding at all.
"""

import collections

TWICE = ("namespace cartwheel {\nnamespace {\n\nvoid F() {\n}\nconstexpr int kTwice = 1;\n\n"
         "}  // namespace\n}\n")

PLANTS = [
    ("cluster/node/a.cc", "constexpr size_t kMostBytes = 256 << 20;\n", "belongs to base/memory_"),
    ("search/a.cc", "constexpr auto kBytesOfAll = size_t{1} << 30;\n", "belongs to base/memory_"),
    ("base/a.h", "struct A { size_t bytes_{64 * 1024 * 1024}; };\n", "belongs to base/memory_"),
    ("base/a.h", "constexpr size_t kMostBytes =\n    9 * kMiB;\n", "belongs to base/memory_"),
    ("base/a.h", "constexpr size_t kMostBytes = 100'000'000;\n", "belongs to base/memory_"),
    ("base/a.h", "constexpr size_t kSliceBytes = 8 << 20;\n", None),
    ("base/memory_budgets.h", "constexpr size_t kMostBytes = 256 << 20;\n", None),
    ("base/a.cc", "\n" * 501, "more than 500 lines"),
    ("redis-tests/ring/test_a.py", "\n" * 501, "more than 500 lines"),
    ("scripts/a", "\n" * 501, "more than 500 lines"),
    ("base/a.h", "void F() { fmt::join(a, b); }\n", "needs <fmt/ranges.h>"),
    ("tests/unit/base/a_test.cc", "void F() { fmt::join(a, b); }\n", "needs <fmt/ranges.h>"),
    ("base/a.h", "#include <fmt/ranges.h>\nvoid F() { fmt::join(a, b); }\n", None),
    ("base/a.cc", '#include "storage/engine.h"\n', "may not include storage/"),
    ("protocol/a.h", '#include "cluster/node/node.h"\n', "may not include cluster/"),
    ("storage/a.cc", '#include "storage/lmdb/log/log.h"\n', "may not include storage/lmdb"),
    ("storage/memory/a.cc", '#include "storage/lmdb/log/log.h"\n', "may not include storage/lmdb"),
    ("cluster/node/a.cc", '#include "server/loop.h"\n', "may not include server/"),
    ("cluster/node/a.cc", '#include "storage/memory/engine.h"\n', "may not include storage/memory"),
    ("cluster/repair/a.cc", "void F() { engine->Drop(at); }", "may use the engine"),
    ("cluster/repair/a.h", "struct A { StorageEngine* store; };", "may use the engine"),
    ("cluster/node/a.cc", "bool F() { return state->level >= 2; }", "use Has(Feature)"),
    ("server/a.cc", "bool F() { return node.state().level == 0; }", "use Has(Feature)"),
    ("storage/a.cc", "bool F() { return node->level > 0 && state.level < next.level; }", None),
    ("legacy/a.cc", '#include "cluster/ring/ring.h"\n', "may not include cluster/"),
    ("legacy/a.cc", '#include "legacy/conversion/a.h"\n', "may not include legacy/conversion"),
    ("legacy/a.cc", "#include <lmdb.h>\n", "may not see lmdb.h"),
    ("legacy/a.cc", "void F() { std::ofstream(path); }", "I/O"),
    ("storage/b.cc", '#include "legacy/a.h"\n', "may not include legacy/"),
    ("cluster/node/a.cc",
     '#include "legacy/conversion/a.h"\n', "may not include legacy/conversion"),
    ("io/a.cc", '#include "server/loop.h"\n', "io/ may not include server/"),
    ("io/a.cc", '#include "cluster/api/types.h"\n', "io/ may not include cluster/api/"),
    ("ctl/a.cc", '#include "server/loop.h"\n', "ctl/ may not include server/"),
    ("cluster/node/a.cc", '#include "io/log/log.h"\n', "may not include io/"),
    ("server/a.cc", '#include "tests/fake.h"\n', "may not include tests/"),
    ("cluster/node/a.cc", '#include "node.h"\n', "written from the root"),
    ("cluster/node/a.cc", "#include <uv.h>\n", "may not see uv.h"),
    ("storage/lmdb/a.cc", "#include <uv.h>\n", "may not see uv.h"),
    ("server/a.cc", "#include <lmdb.h>\n", "may not see lmdb.h"),
    ("storage/a.cc", "#include <lmdb.h>\n", "may not see lmdb.h"),
    ("cluster/node/a.cc", "#include <spdlog/spdlog.h>\n", "may not see spdlog"),
    ("storage/a.cc", "#include <xxhash.h>\n", "may not see xxhash.h"),
    ("cluster/node/a.cc", "#include <chrono>\n", "may not see chrono"),
    ("cluster/node/a.cc", "#include <mutex>\n", "may not see mutex"),
    ("protocol/a.cc", "#include <unistd.h>\n", "may not see unistd.h"),
    ("cluster/node/a.cc",
     "auto t = 1;\nvoid F() { int64_t t = std::chrono::seconds(1).count(); }", "a clock"),
    ("cluster/node/a.cc", "void F() { int64_t t = time(nullptr); }", "a clock"),
    ("cluster/node/a.cc", "void F() { clock_gettime(0, &t); }", "a clock"),
    ("storage/a.cc", "void F() { std::random_device device; }", "chance"),
    ("storage/a.cc", "int F() { return rand(); }", "chance"),
    ("cluster/node/a.cc", "void F() { std::thread t(G); }", "a thread"),
    ("cluster/node/a.cc", "void F() { std::lock_guard<std::mutex> g(m); }", "a lock"),
    ("cluster/node/a.h", "struct A { std::atomic<int> n; };", "a lock or an atomic"),
    ("base/a.cc", "void F() { usleep(10); }", "a sleep"),
    ("cluster/node/a.cc", 'void F() { spdlog::info("x"); }', "logging"),
    ("cluster/node/a.cc", 'void F() { std::fprintf(stderr, "x"); }', "logging"),
    ("base/a.cc", 'void F() { std::printf("x"); }', "logging"),
    ("cluster/node/a.cc", 'void F() { const char* h = getenv("HOME"); }', "the environment"),
    ("storage/a.cc", 'void F() { std::ofstream(path); }', "I/O"),
    ("cluster/node/a.cc", "void F() {\n  static int calls = 0;\n}", "static state"),
    ("cluster/node/a.cc", "static std::string last;\n", "static state"),
    ("cluster/node/a.h", "class A {\n  static int count_;\n};", "static state"),
    ("cluster/node/a.cc", "int g_calls = 0;\n", "variable of the whole program"),
    ("cluster/node/a.cc", "std::map<int, int> cache;\n", "variable of the whole program"),
    ("cluster/node/a.cc", "absl::flat_hash_map<int, std::vector<int>> m;\nvoid F() {\n"
     "  for (const auto& [k, v] : m) G(k);\n}", "a walk over"),
    ("cluster/node/a.h",
     "class A {\n  std::unordered_set<int> seen_;\n  void F() { G(*seen_.begin()); }\n};",
     "a walk over"),
    ("cluster/node/a.cc",
     "using Table = absl::flat_hash_map<int, int>;\nvoid F(const Table& table) {\n"
     "  for (auto& entry : table) G(entry);\n}", "a walk over"),
    ("cluster/node/a.cc", "void F(Parts& p) {\n  absl::flat_hash_set<int> links;\n"
     "  for (auto& entry : p.links) G(entry);\n}", "a walk over"),
    ("storage/b.cc", TWICE, "kTwice is also in storage/a.cc"),
    ("storage/b.cc", TWICE.replace("constexpr int kTwice = 1;", "std::string kTwice(int a) {\n}"),
     "kTwice is also in storage/a.cc"),
    # These must cause no finding.
    (" ".join(f"redis-tests/test_{number}.py" for number in range(40)), "\n" * 500, None),
    ("tests/fuzz/corpus/bus/1 tests/formats/a.txt", "\n" * 501, None),
    ("redis-tests/package-lock.json redis-tests/__pycache__/a.pyc", "\n" * 501, None),
    ("values/b.cc", TWICE, None),
    ("commands/a.cc cluster/ring/a.cc server/a.cc", '#include "legacy/a.h"\n', None),
    ("legacy/conversion/a.cc", '#include <lmdb.h>\n#include <filesystem>\n#include "legacy/a.h"\n'
     '#include "cluster/ring/ring.h"\n#include "storage/lmdb/log/log.h"\n', None),
    ("storage/b.cc", TWICE.replace("kTwice", "kOnce").replace("F()", "G()"), None),
    ("cluster/node/a.cc",
     '#include <absl/container/flat_hash_map.h>\n\n#include "cluster/node/node.h"\n'
     '#include "storage/engine.h"\n#include "protocol/request_parser.h"\n', None),
    ("server/a.cc",
     '#include <uv.h>\n#include <chrono>\n#include "storage/lmdb/log/log.h"\n', None),
    ("storage/lmdb/a.cc", "#include <lmdb.h>\n#include <thread>\nvoid F() { std::mutex m; }", None),
    ("cluster/node/a.cc",
     "// std::thread and time(nullptr)\n/* rand() */\nconst char* kText = \"getenv(\";\n",
     None),
    ("cluster/node/a.h", "struct A {\n  uint64_t time() const;\n  int64_t clock = 0;\n};\n"
     "inline uint64_t F(const A& a) { return a.time(); }", None),
    ("cluster/node/a.cc", "static int Helper(int a) { return a; }\nstatic constexpr int kA = 1;\n"
     "constexpr char kB[] = \"x\";\nconst int kC = 2;\nstatic const char* const kNames[] = {};\n"
     "static_assert(kC == 2);\nusing A = int;\nenum class E { kA };\n", None),
    ("cluster/node/a.cc",
     "absl::flat_hash_map<int, int> Make();\nvoid F(std::vector<int>& list) {\n"
     "  absl::flat_hash_map<int, int> m;\n  for (int i : list) m[i]++;\n"
     "  for (int i = 0; i < 3; ++i) m.erase(i);\n  if (m.find(1) != m.end()) G();\n}", None),
    ("cluster/node/a.cc", "void F() {\n  absl::flat_hash_map<int, int> m;\n"
     "  // order stays inside: a sum does not depend on it\n  for (auto& [k, v] : m) sum += v;\n}",
     None),
    ("base/check.cc", 'void F() { std::fprintf(stderr, "x"); }', None),
    ("cluster/node/a.h",
     "struct A {\n  explicit A(uint64_t seed) : random(seed) {}\n  Random random;\n};", None),
    ("cluster/node/a.cc", "const uint64_t kLarge = 1'000'000;\nchar F() { return 'a'; }\n", None),
]


def including(*pairs):
    """Each pair "a b" makes a header in folder a, which includes the header of folder b."""
    files = collections.defaultdict(str)
    for folder, target in map(str.split, pairs):
        files[f"{folder}/h.h"] += f'#include "{target}/h.h"\n'
        files[f"{target}/h.h"] += ""
    return files


OLD_CYCLE = ("server/a server/b", "server/b server/a")
EXCUSED = {"tests/include_cycles.txt": "# Why.\nserver/a -> server/b\nserver/b -> server/a\n"}
PLANTED_TREES = [
    (dict.fromkeys(["server/a.h", "commands/b.h"], "namespace cartwheel {\nclass A {\n};\n}\n"),
     "has another class A"),
    (including(*OLD_CYCLE), "cycle of includes: server/a -> server/b -> server/a"),
    (including("base base/a", "base/a base"), "a new cycle"),
    (including("tests/a tests/b", "tests/b bench", "bench tests/a"),
     "tests/a -> tests/b -> bench -> tests/a"),
    ({**including("server/a server/b"), "server/b/b.cc": "#include <server/a/h.h>\n"},
     "a new cycle"),
    ({**including("tests/a tests/b"), "tests/b/b.cc": '#include "../a/h.h"\n'}, "a new cycle"),
    # A third folder joins an excused cycle.
    ({**including(*OLD_CYCLE, "server/b server/c", "server/c server/a"), **EXCUSED},
     "server/c -> server/a -> server/b -> server/c"),
    ({**including("server/a server/b"), **EXCUSED}, "server/a -> server/b is part of no cycle"),
    (EXCUSED, "server/b -> server/a is part of no cycle"),
    # These must cause no finding.
    ({**including(*OLD_CYCLE, "server/c server/a", "server/b server/d"), **EXCUSED}, None),
    (including("server/a server/b", "server/a server/c", "server/b server/c"), None),
    ({**including("server/a server/b"), "server/b/b.cc": '/*\n*/ // #include "server/a/h.h"\n'},
     None),
]
