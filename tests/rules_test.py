#!/usr/bin/python3
"""Reads the sources and checks the project's rules that a compiler does not know.

    rules_test.py SOURCE_DIRECTORY    all findings, one a line; status 1 if there is any
    rules_test.py --self-test         plants violations and expects each to be found

1. A folder includes only the folders below it. Only one library sees each foreign header, such as
   uv.h or lmdb.h.
2. The core is base, protocol, storage, values, legacy, commands and cluster, without storage/lmdb
   and legacy/conversion. It has no I/O, clock, randomness of its own, threads, logging or
   environment. It keeps nothing static that changes.
3. The core does not walk hash maps. Their order would change how nodes act, and a simulation would
   not repeat. If the order provably stays inside, say so with `// order stays inside: why`. Put
   that comment on the line or the one above.
4. A library, or a test program, compiles several files as one. So the names in their unnamed
   namespaces must differ from file to file.
5. No folder of code has more than 30 files, and no file more than 500 lines. That includes tests,
   benchmarks, examples and scripts. Fuzz corpora and npm's lock files are data, and do not count.
6. No class of the server has more than 500 lines. Its definition counts, and its functions in all
   files.
"""

import collections
import pathlib
import re
import sys
import tempfile

# Folder, longest first: the folders of ours that its files may include.
MAY_INCLUDE = {
    "storage/lmdb": {"base", "storage", "storage/lmdb"},
    "storage/memory": {"base", "storage", "storage/memory"},
    "base": {"base"},
    "protocol": {"base", "protocol"},
    "storage": {"base", "storage"},
    "values": {"base", "values"},
    "legacy": {"base", "storage", "values", "legacy"},
    "commands": {"base", "protocol", "storage", "values", "legacy", "commands"},
}
# The rooms of cluster/, and the rooms that stand below each.
BELOW = {
    "api": (),
    "ring": ("api",),
    "messages": ("api",),
    "replica": ("api",),
    "context": ("api", "ring", "messages", "replica"),
    "membership": ("api", "ring", "messages"),
    "cache": ("api", "ring", "messages", "replica", "context"),
    "requests": ("api", "ring", "messages", "replica", "context", "cache"),
    "repair": ("api", "ring", "messages", "replica", "context"),
    "rebalance": ("api", "ring", "messages", "replica", "context", "membership", "requests",
                  "repair"),
    "node": ("api", "ring", "messages", "replica", "context", "membership", "requests", "repair",
             "rebalance", "cache"),
}
ROOMS = {f"cluster/{room}" for room in BELOW}
for room, below in BELOW.items():
    MAY_INCLUDE[f"cluster/{room}"] = {"base", "protocol", "storage", "values", "legacy", "commands",
                                      f"cluster/{room}",
                                      *(f"cluster/{other}" for other in below)}
CORE = {"base", "protocol", "storage", "storage/memory", "values", "legacy", "commands", *ROOMS}
WITH_IO = {"storage/lmdb", "legacy/conversion", "server"}
MAY_INCLUDE["legacy/conversion"] = CORE | {"storage/lmdb", "legacy/conversion"}
MAY_INCLUDE["server"] = CORE | WITH_IO
OURS = set(MAY_INCLUDE) | {"tests", "bench", "examples", "redis-tests"}

# A foreign header, and the folders of MAY_INCLUDE that may see it.
FOREIGN = [
    (r"uv\.h|uv/.*", {"server"}),
    (r"lmdb\.h", {"storage/lmdb", "legacy/conversion"}),
    (r"spdlog/.*", {"server"}),
    (r"lua.*|lauxlib\.h", {"commands"}),
    (r"xxhash\.h", {"base"}),
    (r"openssl/.*", {"base", "server"}),
    (r"hiredis/.*|gtest/.*|gmock/.*|benchmark/.*", set()),
    (r"chrono|ctime|time\.h|sys/time\.h|sys/times\.h|absl/time/.*", WITH_IO),
    (r"random|sys/random\.h|absl/random/.*", {"server"}),
    (r"thread|mutex|shared_mutex|condition_variable|future|atomic|semaphore|barrier|latch|stop_token|"
     r"pthread\.h|absl/synchronization/.*", {"server", "storage/lmdb"}),
    (r"iostream|fstream|filesystem|syslog\.h|unistd\.h|fcntl\.h|sys/socket\.h|sys/stat\.h|dirent\.h|"
     r"netinet/.*|arpa/.*|netdb\.h|poll\.h|sys/mman\.h", WITH_IO),
]

# Banned in the core, each with what it is.
BANNED = [
    (r"\bstd\s*::\s*chrono\b|\b(gettimeofday|clock_gettime|clock_getres|times|mktime|localtime(_r)?|"
     r"gmtime(_r)?|strftime)\s*\(|(?<![\w.>])(std\s*::\s*|::\s*)?(time|clock)\s*\(\s*(nullptr|NULL|0|&\w+)?\s*\)\s*[;,)+*/%-]"
     r"|__rdtsc\b|__builtin_ia32_rdtsc", "a clock"),
    (r"\b(random_device|mt19937(_64)?|default_random_engine|getrandom|getentropy|arc4random\w*|"
     r"RAND_bytes)\b|(?<![\w.>])(std\s*::\s*|::\s*)?((rand|random|drand48)\s*\(\s*\)|(srand|srandom|rand_r)\s*\()",
     "a source of chance (use base/random.h)"),
    (r"\bstd\s*::\s*(jthread|thread|async|future|promise)\b|\bpthread_\w+|\bthread_local\b|"
     r"\bstd\s*::\s*this_thread\b", "a thread"),
    (r"\bstd\s*::\s*(\w*mutex|lock_guard|unique_lock|scoped_lock|shared_lock|condition_variable\w*|"
     r"atomic\w*|call_once|once_flag)\b|\babsl\s*::\s*(Mutex\w*|CondVar)\b", "a lock or an atomic"),
    (r"(?<![\w.>])(::\s*)?(usleep|sleep|nanosleep|sleep_for|sleep_until|poll|select|epoll_wait)\s*\(",
     "a sleep"),
    (r"\bspdlog\b|\bstd\s*::\s*(cout|cerr|clog)\b|(?<![\w.>])(std\s*::\s*)?"
     r"(printf|fprintf|vfprintf|puts|fputs|putchar|perror|syslog)\s*\(", "logging"),
    (r"\b(secure_getenv|getenv|setenv|putenv|unsetenv)\b|\benviron\b", "the environment"),
    (r"\b(fopen|freopen|fdopen|ifstream|ofstream|fstream|socket|epoll_create1?)\s*[({<]|"
     r"\bstd\s*::\s*filesystem\b", "I/O"),
]

# (file, what): the one place that prints is the one that aborts. A stack needs guard pages.
ALLOWED = {("base/check.cc", "logging"), ("base/fiber.cc", "sys/mman.h")}

HASHED = r"\b(?:absl\s*::\s*|std\s*::\s*)?(?:flat_hash_|node_hash_|unordered_)(?:multi)?(?:map|set)\b"
EXCUSE = "order stays inside:"
MOST_FILES = 30
MOST_LINES = 500
# Rule 5 does not count data, hidden files, and what tools leave behind.
NOT_CODE = re.compile(r"^tests/fuzz/corpus/|/(package-lock\.json$|\.|__pycache__/|node_modules/)")

# A line that begins at the left margin and defines a type, a constant or a function.
OWN_NAME = re.compile(r"(?!TEST|return\b|namespace\b|template\b|using namespace\b)"
                      r"(?:(?:struct|class|enum|enum class|using) (\w+)\b(?! \w)|"
                      r"\w[\w:<>,*& ]*[ *&](\w+)(?:\(|\[| =|\{))")

# The definitions of a class and of its functions begin at the left margin.
CLASS_HEAD = re.compile(r"^(?:class|struct) (?:\[\[.*?\]\] )?(?P<name>\w+(?:::\w+)*)[^;{()]*\{", re.M)
FUNCTION_HEAD = re.compile(r"^(?:[\w\[][^\n(=]*[ *&])?(?P<name>[A-Z]\w*(?:::\w+)*)(?:<[\w, ]*>)?::"
                           r"(?:~?\w+|operator[^\n(]*(?:\(\))?)\(", re.M)


def blank(match):
    return re.sub(r"[^\n]", " ", match.group(0))


def strip(text):
    """The text without comments and literals, line for line."""
    pattern = (r'R"(?P<tag>[^()\\\s]{0,16})\((?:.|\n)*?\)(?P=tag)"|//[^\n]*|/\*(?:.|\n)*?\*/|'
               r'"(?:\\.|[^"\\\n])*"|' r"(?<![0-9a-fA-F])'(?:\\.|[^'\\\n])+'")
    keep_include = re.compile(r'^[ \t]*#[ \t]*include[^\n]*', re.M)
    includes = {m.start(): m.group(0) for m in keep_include.finditer(text)}
    stripped = re.sub(pattern, blank, text)
    for start, line in includes.items():
        stripped = stripped[:start] + line + stripped[start + len(line):]
    return stripped


def folder_of(path):
    """The entry of MAY_INCLUDE (or of OURS) that a path such as storage/lmdb/log/log.h belongs to."""
    for folder in sorted(OURS, key=len, reverse=True):
        if path == folder or path.startswith(folder + "/"):
            return folder
    return None


def line_of(text, offset):
    return text.count("\n", 0, offset) + 1


def include_findings(path, folder, code):
    for match in re.finditer(r'^[ \t]*#[ \t]*include[ \t]*([<"])([^>"]+)[>"]', code, re.M):
        name, line = match.group(2), line_of(code, match.start())
        target = folder_of(name) if "/" in name else None
        if match.group(1) == '"' and target is None:
            yield line, f'"{name}": includes of ours are written from the root'
        elif target is not None and target not in MAY_INCLUDE[folder]:
            yield line, f"{folder}/ may not include {target}/ ({name})"
        for pattern, allowed in FOREIGN:
            if re.fullmatch(pattern, name) and folder not in allowed and (path, name) not in ALLOWED:
                yield line, f"{folder}/ may not see {name}"


def banned_findings(path, code):
    for pattern, what in BANNED:
        if (path, what) in ALLOWED:
            continue
        for match in re.finditer(pattern, code):
            yield line_of(code, match.start()), f"{what} in the core: {match.group(0).strip()}"


def static_findings(code):
    """Variables that are static, or stand alone at the left margin, and are not constant."""
    for match in re.finditer(r"^[ \t]*(?:inline\s+)?static\b([^;{}()=]*)([;{}()=])", code, re.M):
        declaration, end = match.group(1), match.group(2)
        if re.search(r"\b(const|constexpr|consteval|inline\s+constexpr|assert)\b", declaration):
            continue
        if end != "(":  # a function's name is followed by its parameters
            yield line_of(code, match.start()), "static state in the core:" + declaration.rstrip()
    variable = (r"^(?!(?:static|const|constexpr|inline|using|namespace|class|struct|enum|union|template|"
                r"typedef|extern|return|public|private|friend|concept|else|case|default|goto)\b)"
                r"[A-Za-z_][\w:<>,*& ]*[ >*&]\w+(?:\[\w*\])?\s*(?:=[^=;][^;]*|\{[^;}]*\})?;")
    for match in re.finditer(variable, code, re.M):
        if not re.search(r"\b(const|constexpr)\b", match.group(0).split("=")[0]):
            yield line_of(code, match.start()), "a variable of the whole program in the core: " + \
                " ".join(match.group(0).split())[:60]


def hashed_names(code):
    """Names of variables, members and parameters whose type is a hash map, also by an alias."""
    aliases = re.findall(r"\busing\s+(\w+)\s*=\s*" + HASHED, code)
    types = [HASHED] + [rf"\b{alias}\b" for alias in aliases]
    names = set()
    for kind in types:
        for match in re.finditer(kind, code):
            end, depth = match.end(), 0
            while end < len(code):  # past the template arguments
                if code[end] == "<":
                    depth += 1
                elif code[end] == ">":
                    depth -= 1
                elif depth == 0 and not code[end].isspace():
                    break
                end += 1
            name = re.match(r"[&*\s]*(?:const\s+)?(\w+)\s*[;={,)(]", code[end:])
            if name:
                names.add(name.group(1))
    return names


def walk_findings(code, raw, names):
    if not names:
        return
    any_name = "|".join(sorted(names))
    walks = [rf"\bfor\s*\([^;()]*(?:\([^()]*\)[^;()]*)*:\s*[^;{{}}]*?\b(?:{any_name})\s*(?:\)|$)",
             rf"\b(?:{any_name})\s*(?:\.|->)\s*c?begin\s*\(",
             rf"\bstd\s*::\s*c?begin\s*\(\s*[\w.>-]*\b(?:{any_name})\s*\)"]
    lines = raw.split("\n")
    for pattern in walks:
        for match in re.finditer(pattern, code):
            line = line_of(code, match.start())
            near = lines[max(0, line - 2):line]
            if not any(re.search(re.escape(EXCUSE) + r"\s*\S", text) for text in near):
                yield line, "a walk over a hash map in the core: " + " ".join(match.group(0).split())


def read_all(root, tops):
    """(path, (text, text without comments and literals)) of the sources in these folders."""
    for top in tops:
        for path in sorted((root / top).rglob("*")):
            if path.suffix in (".h", ".cc"):
                text = path.read_text(encoding="utf-8")
                yield path.relative_to(root).as_posix(), (text, strip(text))


def program_of(path):
    """The library or the test program that a file belongs to."""
    parts = path.split("/")
    return "/".join(parts[:3]) if path.startswith("tests/unit/") else parts[0]


def own_names(code):
    """(name, line) of what an unnamed namespace of a file defines."""
    # The namespace ends with a bracket and a comment. strip() leaves the comment's room.
    for space in re.finditer(r"^namespace \{\n(.*?)^\} +$", code, re.M | re.S):
        first = line_of(code, space.start(1))
        for number, line in enumerate(space.group(1).split("\n"), first):
            match = OWN_NAME.match(line)
            if match:
                yield match.group(1) or match.group(2), number


def shared_name_findings(codes):
    """{path: code} of one library."""
    owners = {}
    for path, code in codes.items():
        for name, line in own_names(code):
            owner = owners.setdefault(name, path)
            if owner != path:
                yield path, line, f"{name} is also in {owner}, which is compiled with this file"


def count_lines(root):
    """(path, lines) of all code, in any language."""
    for top in sorted({folder.split("/")[0] for folder in OURS} | {"scripts"}):
        for file in sorted((root / top).rglob("*")):
            path = file.relative_to(root).as_posix()
            if file.is_file() and not NOT_CODE.search(path):
                yield path, file.read_bytes().count(b"\n")


def size_findings(root):
    lengths = dict(count_lines(root))
    counts = collections.Counter(path.rpartition("/")[0] for path in lengths)
    for folder, count in counts.items():
        if count > MOST_FILES:
            yield folder, 0, f"more than {MOST_FILES} files in one folder"
    for path, lines in lengths.items():
        if lines > MOST_LINES:
            yield path, MOST_LINES + 1, f"more than {MOST_LINES} lines in one file"


def end_of_definition(code, start):
    """The offset of the brace or semicolon that ends the definition."""
    depth = 0
    for token in re.compile(r"[{};]").finditer(code, start):
        depth += {"{": 1, "}": -1, ";": 0}[token.group()]
        # After a member's initialiser in braces, a constructor goes on.
        if depth == 0 and not re.compile(r"\s*[,{)]").match(code, token.end()):
            return token.start()
    return len(code)


def class_parts(code):
    """(class, first line, lines) of the definitions of classes and of their functions."""
    for pattern in (CLASS_HEAD, FUNCTION_HEAD):
        for head in pattern.finditer(code):
            lines = code.count("\n", head.start(), end_of_definition(code, head.start())) + 1
            yield head.group("name"), line_of(code, head.start()), lines


def class_findings(files):
    """Classes of one name count together only within a library."""
    classes = collections.defaultdict(list)
    for path, (_, code) in files.items():
        for name, line, lines in class_parts(code):
            classes[folder_of(path), name].append((lines, path, line))
    for (_, name), parts in classes.items():
        total = sum(lines for lines, _, _ in parts)
        if total > MOST_LINES:
            _, path, line = max(parts)
            yield path, line, f"more than {MOST_LINES} lines in one class: {name} has {total}"


def find_all(root):
    """[(path, line, what)] over the tree."""
    files = dict(read_all(root, sorted({folder.split("/")[0] for folder in MAY_INCLUDE})))
    findings = [*size_findings(root), *class_findings(files)]
    for path, (raw, code) in files.items():
        folder = folder_of(path)
        found = list(include_findings(path, folder, code))
        if folder in CORE:
            found += banned_findings(path, code)
            found += static_findings(code)
            # Headers declare members, and other files of the folder walk them. Their names end in
            # '_', or follow '.' or '->'. So a folder's headers count for all its files.
            names = hashed_names(code)
            for other, (_, other_code) in files.items():
                if other.endswith(".h") and folder_of(other) == folder:
                    names |= hashed_names(other_code)
            found += walk_findings(code, raw, names)
        findings += [(path, line, what) for line, what in found]
    programs = {}
    for path, (_, code) in [*files.items(), *read_all(root, ["tests/unit", "tests/simulation"])]:
        if path.endswith(".cc"):
            programs.setdefault(program_of(path), {})[path] = code
    for codes in programs.values():
        findings += shared_name_findings(codes)
    return files, findings


# --- self test: each planted file, and a piece of what must be said of it (None: nothing) ---

TWICE = ("namespace cartwheel {\nnamespace {\n\nvoid F() {\n}\nconstexpr int kTwice = 1;\n\n"
         "}  // namespace\n}\n")
# With the planted functions of the same class, this file of 300 lines makes a large class.
HUB = "class Hub {\n  Hub() {}\n" + "  int a_;\n" * 297 + "};\n"


def hub_function(head, lines):
    return head + " {\n" + "  G();\n" * (lines - head.count("\n") - 2) + "}\n"


def many(pattern, count):
    """Several paths for one plant."""
    return " ".join(pattern % number for number in range(count))


PLANTS = [
    ("storage/b.cc", hub_function("void Hub::F()", 201), "one class: Hub has 501"),
    ("storage/b.cc", hub_function("Hub::Hub(int a)\n    : a_{a}, b_{a}", 100) +
     hub_function("std::vector<Other::Part> Hub::F(int a,\n    int b) const", 101), "Hub has 501"),
    ("base/a.cc", "\n" * 501, "more than 500 lines"),
    ("redis-tests/ring/test_a.py", "\n" * 501, "more than 500 lines"),
    ("scripts/a", "\n" * 501, "more than 500 lines"),
    (many("base/a%d.cc", 31), "", "more than 30 files"),
    (many("tests/scripts/stories/a%d.txt", 31), "", "more than 30 files"),
    ("base/a.cc", '#include "storage/engine.h"\n', "may not include storage/"),
    ("protocol/a.h", '#include "cluster/node/node.h"\n', "may not include cluster/"),
    ("storage/a.cc", '#include "storage/lmdb/log/log.h"\n', "may not include storage/lmdb"),
    ("storage/memory/a.cc", '#include "storage/lmdb/log/log.h"\n', "may not include storage/lmdb"),
    ("cluster/node/a.cc", '#include "server/loop.h"\n', "may not include server/"),
    ("cluster/node/a.cc", '#include "storage/memory/engine.h"\n', "may not include storage/memory"),
    ("legacy/a.cc", '#include "cluster/ring/ring.h"\n', "may not include cluster/"),
    ("legacy/a.cc", '#include "legacy/conversion/a.h"\n', "may not include legacy/conversion"),
    ("legacy/a.cc", "#include <lmdb.h>\n", "may not see lmdb.h"),
    ("legacy/a.cc", "void F() { std::ofstream(path); }", "I/O"),
    ("storage/b.cc", '#include "legacy/a.h"\n', "may not include legacy/"),
    ("cluster/node/a.cc", '#include "legacy/conversion/a.h"\n', "may not include legacy/conversion"),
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
    ("cluster/node/a.cc", "auto t = 1;\nvoid F() { int64_t t = std::chrono::seconds(1).count(); }", "a clock"),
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
    ("cluster/node/a.h", "class A {\n  std::unordered_set<int> seen_;\n  void F() { G(*seen_.begin()); }\n};",
     "a walk over"),
    ("cluster/node/a.cc", "using Table = absl::flat_hash_map<int, int>;\nvoid F(const Table& table) {\n"
     "  for (auto& entry : table) G(entry);\n}", "a walk over"),
    ("cluster/node/a.cc", "void F(Parts& p) {\n  absl::flat_hash_set<int> links;\n"
     "  for (auto& entry : p.links) G(entry);\n}", "a walk over"),
    ("storage/b.cc", TWICE, "kTwice is also in storage/a.cc"),
    ("storage/b.cc", TWICE.replace("constexpr int kTwice = 1;", "std::string kTwice(int a) {\n}"),
     "kTwice is also in storage/a.cc"),
    # These must cause no finding.
    (many("redis-tests/test_%d.py", 30), "\n" * 500, None),
    (many("tests/fuzz/corpus/bus/%d", 31), "\n" * 501, None),
    ("redis-tests/package-lock.json redis-tests/__pycache__/a.pyc", "\n" * 501, None),
    ("storage/b.cc", hub_function("void Hub::F()", 200), None),
    ("storage/b.cc", "Hub::Hub(int a)\n    : a_(a) {}\n\n// Why.\nint Hub::A() { return a_; }\n" +
     hub_function("Hub::Part Free()", 300), None),
    ("values/b.cc", hub_function("void Hub::F()", 300), None),
    ("values/b.cc", TWICE, None),
    ("commands/a.cc cluster/ring/a.cc server/a.cc", '#include "legacy/a.h"\n', None),
    ("legacy/conversion/a.cc", '#include <lmdb.h>\n#include <filesystem>\n#include "legacy/a.h"\n'
     '#include "cluster/ring/ring.h"\n#include "storage/lmdb/log/log.h"\n', None),
    ("storage/b.cc", TWICE.replace("kTwice", "kOnce").replace("F()", "G()"), None),
    ("cluster/node/a.cc", '#include <absl/container/flat_hash_map.h>\n\n#include "cluster/node/node.h"\n'
     '#include "storage/engine.h"\n#include "protocol/request_parser.h"\n', None),
    ("server/a.cc", '#include <uv.h>\n#include <chrono>\n#include "storage/lmdb/log/log.h"\n', None),
    ("storage/lmdb/a.cc", "#include <lmdb.h>\n#include <thread>\nvoid F() { std::mutex m; }", None),
    ("cluster/node/a.cc", "// std::thread and time(nullptr)\n/* rand() */\nconst char* kText = \"getenv(\";\n",
     None),
    ("cluster/node/a.h", "struct A {\n  uint64_t time() const;\n  int64_t clock = 0;\n};\n"
     "inline uint64_t F(const A& a) { return a.time(); }", None),
    ("cluster/node/a.cc", "static int Helper(int a) { return a; }\nstatic constexpr int kA = 1;\n"
     "constexpr char kB[] = \"x\";\nconst int kC = 2;\nstatic const char* const kNames[] = {};\n"
     "static_assert(kC == 2);\nusing A = int;\nenum class E { kA };\n", None),
    ("cluster/node/a.cc", "absl::flat_hash_map<int, int> Make();\nvoid F(std::vector<int>& list) {\n"
     "  absl::flat_hash_map<int, int> m;\n  for (int i : list) m[i]++;\n"
     "  for (int i = 0; i < 3; ++i) m.erase(i);\n  if (m.find(1) != m.end()) G();\n}", None),
    ("cluster/node/a.cc", "void F() {\n  absl::flat_hash_map<int, int> m;\n"
     "  // order stays inside: a sum does not depend on it\n  for (auto& [k, v] : m) sum += v;\n}", None),
    ("base/check.cc", 'void F() { std::fprintf(stderr, "x"); }', None),
    ("cluster/node/a.h", "struct A {\n  explicit A(uint64_t seed) : random(seed) {}\n  Random random;\n};", None),
    ("cluster/node/a.cc", "const uint64_t kLarge = 1'000'000;\nchar F() { return 'a'; }\n", None),
]


def self_test():
    wrong = 0
    for path, text, expected in PLANTS:
        with tempfile.TemporaryDirectory() as directory:
            root = pathlib.Path(directory)
            files = {"storage/a.cc": TWICE, "storage/hub.h": HUB, **dict.fromkeys(path.split(), text)}
            for planted, content in files.items():
                (root / planted).parent.mkdir(parents=True, exist_ok=True)
                (root / planted).write_text(content, encoding="utf-8")
            said = [what for _, _, what in find_all(root)[1]]
            good = not said if expected is None else any(expected in what for what in said)
            if not good:
                wrong += 1
                print(f"planted in {path}:\n{text}\n  expected {expected!r}, said {said}")
    print(f"{len(PLANTS)} planted files, {wrong} judged wrongly")
    return 1 if wrong else 0


def main():
    if sys.argv[1:] == ["--self-test"]:
        sys.exit(self_test())
    files, findings = find_all(pathlib.Path(sys.argv[1]).resolve())
    for path, line, what in findings:
        print(f"{path}:{line}: {what}")
    print(f"{len(files)} files, {len(findings)} findings")
    if len(files) < 10:
        sys.exit("rules_test: that is not Cartwheel's source directory")
    sys.exit(1 if findings else 0)


if __name__ == "__main__":
    main()
