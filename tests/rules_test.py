#!/usr/bin/python3
"""Reads the sources and checks the project's rules that a compiler does not know.

    rules_test.py SOURCE_DIRECTORY    all findings, one a line; status 1 if there is any
    rules_test.py --self-test         plants violations and expects each to be found

1. A folder includes only the folders below it. Only one library sees each foreign header, such as
   uv.h or lmdb.h.
2. The core is base, protocol, storage, values, migration, legacy, commands, search and cluster,
   without storage/lmdb and legacy/conversion. It has no I/O, clock, randomness of its own, threads,
   logging or environment. It keeps nothing static that changes.
3. The core does not walk hash maps. Their order would change how nodes act, and a simulation would
   not repeat. If the order provably stays inside, say so with `// order stays inside: why`. Put
   that comment on the line or the one above.
4. A library, or a test program, compiles several files as one. So the names in their unnamed
   namespaces must differ from file to file.
5. No file of code has more than 500 lines. That includes tests, benchmarks, examples and scripts.
   Fuzz corpora, samples of formats and npm's lock files are data, and do not count.
6. The includes between folders form no cycle. A subfolder counts as a folder of its own.
   tests/include_cycles.txt excuses the cycles that exist. That list may only shrink.
7. In cluster/, only replica/ uses the engine. The other rooms may pass it on to the replica.
8. No two classes have one name in one namespace. The linker would mix up their inline functions.
9. Code asks for a feature by its name (base/feature.h), and compares no level with a number.
10. A file that calls fmt::join includes <fmt/ranges.h>. Since fmt 11, only that header has it.
11. A constant of over 8 MiB stands in base/memory_budgets.h, unless it bounds no memory.
"""

import collections
import functools
import pathlib
import posixpath
import re
import sys
import tempfile

from rules_budgets import budget_findings
from rules_plants import PLANTED_TREES, PLANTS, TWICE

# Folder, longest first: the folders of ours that its files may include.
MAY_INCLUDE = {
    "storage/lmdb": {"base", "storage", "storage/lmdb"},
    "storage/memory": {"base", "storage", "storage/memory"},
    "base": {"base"},
    "protocol": {"base", "protocol"},
    "storage": {"base", "storage"},
    "values": {"base", "values"},
    "migration": {"base", "protocol", "values", "migration"},
    "legacy": {"base", "storage", "values", "legacy"},
    "commands": {"base", "protocol", "storage", "values", "legacy", "commands"},
    "search": {"base", "storage", "values", "commands", "search"},
}
# The rooms of cluster/, and the rooms that stand below each.
SHARED = ("api", "ring", "messages", "replica", "shared")
LINKS = (*SHARED, "links")
QUORUM = (*LINKS, "leases", "pubsub", "cache", "quorum")
REQUESTS = (*QUORUM, "programs", "requests")
BELOW = {
    "api": (),
    "ring": ("api",),
    "messages": ("api",),
    "replica": ("api",),
    "membership": ("api", "ring", "messages"),
    "shared": ("api", "ring", "messages", "replica"),
    "links": SHARED,
    "leases": SHARED,
    "users": SHARED,
    "tracking": SHARED,
    "pubsub": LINKS,
    "cache": LINKS,
    "repair": LINKS,
    "quorum": (*LINKS, "leases", "pubsub", "cache"),
    "programs": QUORUM,
    "requests": (*QUORUM, "programs"),
    "strict": (*REQUESTS, "membership", "repair"),
    "sites": (*REQUESTS, "membership", "repair", "strict"),
    "search": (*SHARED, "strict"),
    "backup": (*SHARED, "repair", "strict"),
    "changes": (*SHARED, "repair", "strict", "backup"),
    "rebalance": (*REQUESTS, "membership", "repair", "strict"),
    "health": (*SHARED, "strict"),
}
BELOW["node"] = tuple(BELOW)
ROOMS = {f"cluster/{room}" for room in BELOW}
for room, below in BELOW.items():
    MAY_INCLUDE[f"cluster/{room}"] = {"base", "protocol", "storage", "values", "legacy", "commands",
                                      "search", f"cluster/{room}",
                                      *(f"cluster/{other}" for other in below)}
CORE = {"base", "protocol", "storage", "storage/memory", "values", "migration", "legacy",
        "commands", "search", *ROOMS}
WITH_IO = {"storage/lmdb", "legacy/conversion", "io", "server"}
MAY_INCLUDE["legacy/conversion"] = CORE | {"storage/lmdb", "legacy/conversion"}
MAY_INCLUDE["server"] = CORE | WITH_IO
MAY_INCLUDE["io"] = {"base", "values", "io"}
MAY_INCLUDE["ctl"] = {"base", "protocol", "values", "migration", "io", "ctl"}
NO_LAYER = ("tests", "bench", "examples", "redis-tests")
OURS = {*MAY_INCLUDE, *NO_LAYER}

# A foreign header, and the folders of MAY_INCLUDE that may see it.
FOREIGN = [
    (r"uv\.h|uv/.*", {"io", "server", "ctl"}),
    (r"CLI/.*", {"ctl"}),
    (r"lmdb\.h", {"storage/lmdb", "legacy/conversion"}),
    (r"spdlog/.*", {"io"}),
    (r"http_parser\.h", {"server"}),
    (r"lua.*|lauxlib\.h", {"commands"}),
    (r"simdjson\.h|pcre2\.h", {"commands"}),
    (r"libstemmer\.h|utf8proc\.h", {"search"}),
    (r"xxhash\.h|lz4frame\.h|zstd\.h", {"base"}),
    (r"openssl/.*", {"base", "io", "server"}),
    (r"hiredis/.*|gtest/.*|gmock/.*|benchmark/.*", set()),
    (r"chrono|ctime|time\.h|sys/time\.h|sys/times\.h|absl/time/.*", WITH_IO | {"ctl"}),
    (r"random|sys/random\.h|absl/random/.*", {"io", "server"}),
    (r"thread|mutex|shared_mutex|condition_variable|future|atomic|semaphore|barrier|latch|stop_token|"
     r"pthread\.h|absl/synchronization/.*", {"io", "server", "storage/lmdb", "ctl"}),
    (r"iostream|fstream|filesystem|syslog\.h|unistd\.h|fcntl\.h|sys/socket\.h|sys/stat\.h|dirent\.h|"
     r"netinet/.*|arpa/.*|netdb\.h|poll\.h|sys/mman\.h", WITH_IO | {"ctl"}),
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
# cartwheelctl prints the release's version.
ALLOWED = {("base/check.cc", "logging"), ("base/fiber.cc", "sys/mman.h"),
           ("ctl/main.cc", "cluster/api/release.h")}

HASHED = r"\b(?:absl\s*::\s*|std\s*::\s*)?(?:flat_hash_|node_hash_|unordered_)(?:multi)?(?:map|set)\b"
EXCUSE = "order stays inside:"
CYCLES = "tests/include_cycles.txt"
MOST_LINES = 500
# Rule 5 does not count data, hidden files, and what tools leave behind.
NOT_CODE = re.compile(r"^tests/fuzz/corpus/|^tests/formats/(?!.*\.(py|cc|h)$)|"
                      r"/(package-lock\.json$|\.|__pycache__/|node_modules/)")
INCLUDE = re.compile(r'^[ \t]*#[ \t]*include[ \t]*([<"])([^>"]+)[>"]', re.M)

# A line that begins at the left margin and defines a type, a constant or a function.
OWN_NAME = re.compile(r"(?!TEST|return\b|namespace\b|template\b|using namespace\b)"
                      r"(?:(?:struct|class|enum|enum class|using) (\w+)\b(?! \w)|"
                      r"\w[\w:<>,*& ]*[ *&](\w+)(?:\(|\[| =|\{))")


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
    for match in INCLUDE.finditer(code):
        name, line = match.group(2), line_of(code, match.start())
        target = folder_of(name) if "/" in name else None
        if (path, name) in ALLOWED:
            continue
        if match.group(1) == '"' and target is None:
            yield line, f'"{name}": includes of ours are written from the root'
        elif target is not None and target not in MAY_INCLUDE[folder]:
            yield line, f"{folder}/ may not include {target}/ ({name})"
        for pattern, allowed in FOREIGN:
            if re.fullmatch(pattern, name) and folder not in allowed:
                yield line, f"{folder}/ may not see {name}"


def banned_findings(path, code):
    for pattern, what in BANNED:
        if (path, what) in ALLOWED:
            continue
        for match in re.finditer(pattern, code):
            yield line_of(code, match.start()), f"{what} in the core: {match.group(0).strip()}"


def engine_findings(path, code):
    if not path.startswith("cluster/") or path.startswith("cluster/replica/"):
        return
    for match in re.finditer(r"\bStorageEngine\b(?!\* engine,)|\bengine_?->", code):
        yield line_of(code, match.start()), "only cluster/replica/ may use the engine"


def level_findings(code):
    holder = r"\b(?:state_?|settings|programs|image|events|hello|self|peer_?)(?:\(\))?(?:\.|->)"
    level = rf"(?:{holder}level|\bhighest_level|\bNeededLevel\(\)|\bLevelOfPeers\(\))"
    for match in re.finditer(level + r"\s*(?:[=!<>]=|[<>])\s*\d", code):
        yield line_of(code, match.start()), "a level is compared with a number: use Has(Feature)"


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


@functools.cache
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
            if path.suffix in (".h", ".cc") and "node_modules" not in path.parts:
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


def shared_class_findings(files):
    owners = {}
    for path, (_, code) in files.items():
        space = re.search(r"^namespace (\S+) \{", code, re.M)
        own = {line for _, line in own_names(code)}
        for match in re.finditer(r"^(?:class|struct) (\w+)(?: final)? (?:: |\{)", code, re.M):
            line = line_of(code, match.start())
            if line not in own:
                owner = owners.setdefault((space and space[1], match[1]), path)
                if owner != path:
                    yield path, line, f"{owner} has another class {match[1]}"


def count_lines(root):
    """(path, lines) of all code, in any language."""
    for top in sorted({folder.split("/")[0] for folder in OURS} | {"scripts"}):
        for file in sorted((root / top).rglob("*")):
            path = file.relative_to(root).as_posix()
            if file.is_file() and not NOT_CODE.search(path):
                yield path, file.read_bytes().count(b"\n")


def size_findings(root):
    for path, lines in count_lines(root):
        if lines > MOST_LINES:
            yield path, MOST_LINES + 1, f"more than {MOST_LINES} lines in one file"


def folder_includes(files):
    """{folder: {included folder: (path, line) of the first such include}}."""
    graph = {}
    for path, (_, code) in files.items():
        folder = posixpath.dirname(path)
        for match in INCLUDE.finditer(code):
            # The compiler looks beside the file first, then in the root.
            names = (posixpath.normpath(f"{start}/{match.group(2)}") for start in (folder, "."))
            target = next((posixpath.dirname(name) for name in names if name in files), folder)
            if target != folder:
                graph.setdefault(folder, {}).setdefault(target, (path, line_of(code, match.start())))
    return graph


def shortest_way(graph, start, goal):
    """The folders from start to goal along includes, or None."""
    ways, pending = {start: [start]}, collections.deque([start])
    while pending and goal not in ways:
        folder = pending.popleft()
        for target in graph.get(folder, ()):
            if target not in ways:
                ways[target] = ways[folder] + [target]
                pending.append(target)
    return ways.get(goal)


def excused_includes(root):
    """{"folder -> folder": its line in the list}."""
    lines = (root / CYCLES).read_text(encoding="utf-8").splitlines()
    return {line: number for number, line in enumerate(lines, 1) if line and line[0] != "#"}


def cycle_findings(root, files):
    graph, excused = folder_includes(files), excused_includes(root)
    for folder, targets in graph.items():
        for target, (path, line) in targets.items():
            way_back = shortest_way(graph, target, folder)
            if way_back and not excused.pop(f"{folder} -> {target}", None):
                yield path, line, "a new cycle of includes: " + " -> ".join([folder, *way_back])
    for entry, line in excused.items():
        yield CYCLES, line, f"{entry} is part of no cycle: remove this line"


def join_findings(files):
    for path, (_, code) in files.items():
        if "fmt::join" in code and "#include <fmt/ranges.h>" not in code:
            yield path, line_of(code, code.index("fmt::join")), "fmt::join needs <fmt/ranges.h>"


def find_all(root):
    """[(path, line, what)] over the tree."""
    sources = dict(read_all(root, sorted({folder.split("/")[0] for folder in OURS})))
    files = {path: texts for path, texts in sources.items() if not path.startswith(NO_LAYER)}
    findings = [*size_findings(root), *cycle_findings(root, sources), *shared_class_findings(files)]
    findings += join_findings(sources)
    for path, (raw, code) in files.items():
        folder = folder_of(path)
        found = [*include_findings(path, folder, code), *level_findings(code)]
        found += budget_findings(path, code)
        if folder in CORE:
            found += banned_findings(path, code)
            found += engine_findings(path, code)
            found += static_findings(code)
            # Headers declare members, and other files of the folder walk them. Their names end in
            # '_', or follow '.' or '->'. So a folder's headers count for all its files.
            names = set(hashed_names(code))
            for other, (_, other_code) in files.items():
                if other.endswith(".h") and folder_of(other) == folder:
                    names |= hashed_names(other_code)
            found += walk_findings(code, raw, names)
        findings += [(path, line, what) for line, what in found]
    programs = {}
    for path, (_, code) in sources.items():
        in_a_unit = path in files or path.startswith(("tests/unit/", "tests/simulation/"))
        if in_a_unit and path.endswith(".cc"):
            programs.setdefault(program_of(path), {})[path] = code
    for codes in programs.values():
        findings += shared_name_findings(codes)
    return files, findings


def self_test():
    wrong = 0
    trees = [(dict.fromkeys(paths.split(), text), expected) for paths, text, expected in PLANTS]
    trees += PLANTED_TREES
    for files, expected in trees:
        with tempfile.TemporaryDirectory() as directory:
            root = pathlib.Path(directory)
            for planted, content in {"storage/a.cc": TWICE, CYCLES: "", **files}.items():
                (root / planted).parent.mkdir(parents=True, exist_ok=True)
                (root / planted).write_text(content, encoding="utf-8")
            said = [what for _, _, what in find_all(root)[1]]
            good = not said if expected is None else any(expected in what for what in said)
            if not good:
                wrong += 1
                print(f"planted {dict(files)}\n  expected {expected!r}, said {said}")
    print(f"{len(trees)} plants, {wrong} judged wrongly")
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
