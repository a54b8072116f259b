"""The rules for the source code. Each takes a source tree and returns complaints. house_test.py applies them to the
project, and to small trees that break one rule each, which proves that every rule can fail."""

import ast
import re

SUFFIXES = (".h", ".cc")
FOLDERS = ("core", "sim", "net", "apps", "tests")
COLUMNS_MAX = 100
FUNCTION_LINES_MAX = 70

# From the bottom to the top.
CORE_LAYERS = ("base", "migration", "raft", "store", "storage", "snapshot", "node", "offline", "start", "record", "service")
NODE_LAYERS = ("api", "log", "old_copies", "flow", "members", "health", "driver")  # the files of core/node itself are on top
SIM_LAYERS = ("world", "service", "check", "clients", "faults", "scenario", "run", "picture", "replay", "shrink",
              "explore", "planner", "remarks", "serve", "property")
NET_LAYERS = ("buffers.", "histogram.", "bolt/", "json/", "etcd_messages/", "etcd_database/", "loop/", "logger.",
              "log/", "peer_vitals.", "vitals.", "disk/", "address/", "tls/", "io/", "http/",
              "http1/", "grpc/", "websocket/", "server/", "auth/", "peers/", "page/", "runtime.", "api/")
# Which includes are allowed: for each folder, the prefixes of the paths in quotes.
ARROWS = {
    "core/base": ("core/base/",),
    "core/migration": ("core/base/", "core/migration/"),
    "core/raft": ("core/base/", "core/raft/"),
    "core/store": ("core/base/", "core/migration/", "core/store/"),
    "core/storage": ("core/base/", "core/migration/", "core/storage/", "core/raft/entry.h", "core/raft/codec.h",
                     "core/raft/message.h", "core/raft/ready.h", "core/raft/log.h"),
    **{f"core/node/{layer}": (*(f"core/{lower}/" for lower in CORE_LAYERS[:CORE_LAYERS.index("node")]),
                              *(f"core/node/{lower}/" for lower in NODE_LAYERS[:height + 1]))
       for height, layer in enumerate(NODE_LAYERS)},
    **{f"core/{layer}": tuple(f"core/{lower}/" for lower in CORE_LAYERS[:CORE_LAYERS.index(layer) + 1])
       for layer in ("snapshot", "node", "offline", "start", "record", "service")},
    **{f"sim/{layer}": ("core/", *(f"sim/{lower}/" for lower in SIM_LAYERS[:height + 1]))
       for height, layer in enumerate(SIM_LAYERS)},
    **{f"net/{layer[:-1]}": ("core/", *(f"net/{lower}" for lower in NET_LAYERS[:height + 1]))
       for height, layer in enumerate(NET_LAYERS)},
    "apps": ("core/", "apps/", "sim/", "net/"),
    "tests": ("core/", "sim/", "net/", "apps/", "tests/"),
}
PROGRAMS = ("apps/vesperd/", "apps/vesperctl/", "apps/vesper-sim/")
# Only here does a program use both sim/ and net/: simulated members answer on real sockets, and
# scenarios run on real processes.
# The precompiled headers belong to no program.
JOINS_BOTH = ("apps/vesper-sim/serve/", "apps/vesper-sim/real/", "apps/pch/")

# Banned in core and sim, because results would depend on time, chance, threads or the operating system.
BANNED_HEADERS = {
    "thread", "mutex", "shared_mutex", "atomic", "condition_variable", "future", "semaphore", "barrier", "latch",
    "stop_token", "random", "chrono", "ctime", "time.h", "sys/time.h", "fstream", "filesystem", "cstdio", "stdio.h",
    "iostream", "unistd.h", "fcntl.h", "sys/socket.h", "sys/stat.h", "sys/types.h", "netinet/in.h", "arpa/inet.h",
    "poll.h", "sys/epoll.h", "sys/mman.h", "pthread.h", "unordered_map", "unordered_set", "httplib.h",
}
BANNED_WORDS = re.compile(
    r"\b(std::unordered_\w+|std::thread|std::mutex|std::atomic\w*|rand\(\)|srand|std::rand|time\(nullptr\)"
    r"|std::chrono(?!::milliseconds|_literals)|getenv|thread_local|__DATE__|__TIME__)")
# Floating-point results differ between compilers, so no decision may use them. Fractions in a scenario file are
# converted to parts in a million when it is read.
FLOATS_ARE_READ_IN = "sim/scenario/reader.cc"
FLOATS = re.compile(r"\b(double|float|long double)\b")
# A failed check prints its message to standard error.
EXCEPTIONS = {("core/base/check.cc", "cstdio"), ("core/base/check.cc", "stdio.h")}
# Users write simulated times as 2s or 500ms. That needs the standard durations, but no clock.
EXCEPTIONS.add(("sim/property/vesper/property.h", "chrono"))
# The ways to name a cluster version below 5: its constant, its number, a comparison, or words.
OLD_VERSION = re.compile(
    r"\bkVersion[1-4]\b|\bClusterVersion\b(\s+\w+)?(\s*=\s*(ClusterVersion)?)?\s*[({]\s*[1-4][uU]?\s*[)}]"
    r"|(\b(cluster_|founding_|highest_|format_)version_?|(\.|->)(version\(\)|format\b))(\(\))?(\.value\(\))?"
    r"\s*([<>!=]=|[<>=])\s*[1-4]\b"
    r"|\b[Cc]luster versions? [1-4]\b")
# The names through which Python code changes where modules are found.
SEARCH_PATH = ("sys.path", "site.addsitedir")


def sources(root):
    for folder in FOLDERS:
        for path in sorted((root / folder).rglob("*")):
            if path.suffix in SUFFIXES and path.is_file():
                yield path, path.relative_to(root).as_posix()


def without_comments(text):
    text = re.sub(r"/\*.*?\*/", lambda found: "\n" * found.group().count("\n"), text, flags=re.DOTALL)
    return re.sub(r"//[^\n]*", "", text)


def without_strings(text):
    return re.sub(r'"(\\.|[^"\\\n])*"', '""', text)


def folder_of(name):
    return next((folder for folder in ARROWS if name.startswith((folder + "/", folder + "."))), None)


def borrows_from_program(name, header):
    return any(header.startswith(program) and not name.startswith(program) for program in PROGRAMS)


def include_arrows(root):
    """Returns the complaints, and the number of includes that were checked."""
    complaints, count = [], 0
    programs = {}
    for path, name in sources(root):
        folder = folder_of(name)
        if folder is None:
            complaints.append(f"{name}: is not in a known folder")
            continue
        for number, line in enumerate(path.read_text().splitlines(), 1):
            found = re.match(r'\s*#\s*include\s*"([^"]+)"', line)
            if not found:
                continue
            count += 1
            if not found.group(1).startswith(ARROWS[folder]):
                complaints.append(f"{name}:{number}: {folder} must not include {found.group(1)}")
            if folder == "apps" and borrows_from_program(name, found.group(1)):
                complaints.append(f"{name}:{number}: move {found.group(1)} out of its program's folder, to share it")
            for world in ("sim", "net"):
                if folder == "apps" and not name.startswith(JOINS_BOTH) and found.group(1).startswith(world + "/"):
                    programs.setdefault(name.split("/")[1], {})[world] = f"{name}:{number}"
    for program, worlds in programs.items():
        if len(worlds) > 1:
            complaints.append(f"{worlds['sim']} and {worlds['net']}: {program} must not include both sim/ and net/")
    return complaints, count


def determinism(root):
    complaints = []
    for path, name in sources(root):
        if not name.startswith(("core/", "sim/")):
            continue
        code = without_comments(path.read_text())
        for number, line in enumerate(code.splitlines(), 1):
            found = re.match(r"\s*#\s*include\s*<([^>]+)>", line)
            if found and found.group(1) in BANNED_HEADERS and (name, found.group(1)) not in EXCEPTIONS:
                complaints.append(f"{name}:{number}: <{found.group(1)}> is banned here")
            plain = without_strings(line)
            for pattern in (BANNED_WORDS, FLOATS):
                word = pattern.search(plain)
                if word and not (pattern is FLOATS and name == FLOATS_ARE_READ_IN):
                    complaints.append(f"{name}:{number}: '{word.group()}' is banned here")
    return complaints


def narrow_inputs(root):
    """The parts of a node get what they need, and never keep their owner."""
    member = re.compile(r"\b(Node|Running)\s*(const\s*)?[&*]\s*(const\s+)?\w+\s*(;|\{|= nullptr;)"
                        r"|reference_wrapper<[\w: ]*\b(Node|Running)>")
    return [f"{name}:{number}: no class here may hold a reference or a pointer to {owner}"
            for path, name in sources(root) if name.startswith("core/")
            for number, line in enumerate(without_comments(path.read_text()).splitlines(), 1)
            if (found := member.search(line)) and ((owner := found[1] or found[5]) == "Running"
                                                   or name.startswith("core/node/"))]


def old_versions(root):
    """Only core/migration, and tests, know the cluster versions that are no longer live."""
    return [f"{name}:{number}: '{found.group()}': only core/migration may name a cluster version below 5"
            for path, name in sources(root) if not name.startswith(("core/migration/", "tests/"))
            for number, line in enumerate(path.read_text().splitlines(), 1) if (found := OLD_VERSION.search(line))]


def shape(root):
    complaints = []
    for path, name in sources(root):
        lines = path.read_text().split("\n")
        for number, line in enumerate(lines, 1):
            if len(line) > COLUMNS_MAX:
                complaints.append(f"{name}:{number}: {len(line)} columns, at most {COLUMNS_MAX}")
            if "\t" in line or line != line.rstrip():
                complaints.append(f"{name}:{number}: a tab, or space at the end")
            if re.search(r"\b(TODO|FIXME|XXX)\b", line):
                complaints.append(f"{name}:{number}: TODO or the like in the source; open an issue instead")
        if lines[-1] != "":
            complaints.append(f"{name}: no newline at the end")
    return complaints


def functions(root):
    """A function at the outermost level ends with a brace in the first column."""
    complaints = []
    for path, name in sources(root):
        start = None
        for number, line in enumerate(without_comments(path.read_text()).split("\n"), 1):
            if line.startswith("}"):
                if start is not None and number - start + 1 > FUNCTION_LINES_MAX:
                    complaints.append(f"{name}:{start}: a function of {number - start + 1} lines, "
                                      f"at most {FUNCTION_LINES_MAX}")
                start = None
            elif re.match(r"[A-Za-z_~\[].*\(", line) and not line.rstrip().endswith(";"):
                if not re.match(r"(namespace|class|struct|enum|union|using|static_assert|TEST_CASE_TEMPLATE)\b", line):
                    start = number
    return complaints


def headers(root):
    complaints = []
    for path, name in sources(root):
        text = path.read_text()
        if path.suffix == ".h":
            if not text.startswith("//"):
                complaints.append(f"{name}:1: a header begins with a comment: what it is, what it owns, who calls it")
            if "#pragma once" not in text.splitlines():
                complaints.append(f"{name}:1: no #pragma once")
        own = path.with_suffix(".h")
        if path.suffix == ".cc" and own.exists():
            first = re.search(r"#\s*include\s*[<\"]([^>\"]+)", text)
            wanted = own.relative_to(root).as_posix()
            if not first or first.group(1) != wanted:
                complaints.append(f"{name}: must include its own header {wanted} first")
    return complaints


def dead_files(root):
    """Every .cc is listed in the meson.build of its folder or of a parent folder."""
    complaints = []
    for path, name in sources(root):
        if path.suffix != ".cc":
            continue
        folder, named = path.parent, False
        while not named and folder != root.parent:
            build = folder / "meson.build"
            if build.exists():
                text = build.read_text()
                relative = path.relative_to(folder).as_posix()
                # The list may have only 'codec' if the call adds '_test.cc'.
                stem = re.sub(r"(_test)?\.cc$", "", relative)
                named = f"'{relative}'" in text or (relative.endswith("_test.cc") and f"'{stem}'" in text)
            folder = folder.parent
        if not named:
            complaints.append(f"{name}: no meson.build builds it")
    return complaints


def python_sources(root):
    for folder in FOLDERS:
        for path in sorted((root / folder).rglob("*")):
            is_script = not path.suffix and path.is_file() and re.match(rb"#!.*python", path.read_bytes())
            if path.suffix == ".py" or is_script:
                yield path, path.relative_to(root).as_posix()


def uses_search_path(node):
    if isinstance(node, ast.ImportFrom):
        return any(f"{node.module}.{each.name}" in SEARCH_PATH for each in node.names)
    return isinstance(node, ast.Attribute) and f"{getattr(node.value, 'id', '')}.{node.attr}" in SEARCH_PATH


def python_imports(root):
    """No Python file changes where modules are found."""
    return [f"{name}:{node.lineno}: do not edit sys.path; put shared modules in tests/support"
            for path, name in python_sources(root)
            for node in ast.walk(ast.parse(path.read_text(), name)) if uses_search_path(node)]


def top_level(names):
    """Only these names are allowed at the top of the repository."""
    allowed = {"meson.build", "README.md", "core", "sim", "net", "apps", "tests", "scenarios"}
    return [f"{name}: not allowed at the top of the repository" for name in names
            if not name.startswith(".") and name not in allowed]
