#!/usr/bin/env python3
"""Checks the rules for the source code: includes, what core and sim must not use, sizes, headers, unused files,
formatting, and the links and paths in documents. Each rule must first find the error in a small tree that breaks it."""

import pathlib
import shutil
import subprocess
import sys
import tempfile

import house_rules as rules
from support import links

ROOT = pathlib.Path(__file__).resolve().parents[2]
GOOD_HEADER = "// What it is.\n#pragma once\n"
LONG_FUNCTION = "void f() {\n" + "  g();\n" * rules.FUNCTION_LINES_MAX + "}\n"

# A rule, a file that breaks it, and its content.
BROKEN = [
    ("arrows", "core/raft/a.h", GOOD_HEADER + '#include "core/node/node.h"\n'),
    ("arrows", "core/store/a.h", GOOD_HEADER + '#include "core/raft/log.h"\n'),
    ("arrows", "core/storage/a.h", GOOD_HEADER + '#include "core/raft/raft.h"\n'),
    ("arrows", "sim/world/a.h", GOOD_HEADER + '#include "sim/clients/client.h"\n'),
    ("arrows", "core/node/flow/a.h", GOOD_HEADER + '#include "core/node/driver/reads.h"\n'),
    ("arrows", "sim/faults/a.h", GOOD_HEADER + '#include "sim/scenario/text.h"\n'),
    ("arrows", "sim/unlisted/a.h", GOOD_HEADER),
    ("arrows", "sim/world/a.h", GOOD_HEADER + '#include "net/http/message.h"\n'),
    ("arrows", "net/api/a.h", GOOD_HEADER + '#include "sim/world/world.h"\n'),
    ("arrows", "apps/vesperd/main.cc", '#include "sim/world/world.h"\n#include "net/http/message.h"\n'),
    ("arrows", "net/http/a.h", GOOD_HEADER + '#include "net/peers/link.h"\n'),
    ("arrows", "net/http/a.h", GOOD_HEADER + '#include "net/http1/reader.h"\n'),
    ("arrows", "net/peers/a.h", GOOD_HEADER + '#include "net/runtime.h"\n'),
    ("arrows", "net/logger.cc", '#include "net/http/message.h"\n'),
    ("arrows", "net/unlisted/a.h", GOOD_HEADER),
    ("inputs", "core/node/a.h", GOOD_HEADER + "class A {\n  Running& running_;\n};\n"),
    ("inputs", "core/node/a.h", GOOD_HEADER + "class A {\n  Node* node_;\n};\n"),
    ("arrows", "apps/vesperctl/a.cc", '#include "apps/vesperd/options.h"\n'),
    ("inputs", "core/service/a.cc", "struct A {\n  const node::Running* owner = nullptr;\n};\n"),
    ("versions", "core/node/a.cc", "bool is_old = machine.version() < migration::kVersion4;\n"),
    ("versions", "core/node/a.cc", "bool is_old = version < ClusterVersion(3);\n"),
    ("versions", "core/storage/a.cc", "constexpr ClusterVersion kOld{2};\n"),
    ("versions", "sim/run/a.cc", "bool is_old = machine->version().value() <= 4;\n"),
    ("versions", "net/api/a.cc", "bool is_old = identity.format.value() == 1;\n"),
    ("versions", "apps/vesperctl/a.cc", "std::uint64_t cluster_version = 2;\n"),
    ("versions", "core/service/a.cc", 'auto why = "alarms need cluster version 3";\n'),
    ("arrows", "core/migration/a.h", GOOD_HEADER + '#include "core/store/store.h"\n'),
    ("determinism", "core/raft/a.cc", "#include <thread>\n"),
    ("determinism", "sim/a.cc", "#include <unordered_map>\n"),
    ("determinism", "sim/a.cc", "std::unordered_set<int> a;\n"),
    ("determinism", "core/store/a.cc", "double share = 0;\n"),
    ("shape", "core/store/a.cc", "x" * (rules.COLUMNS_MAX + 1) + "\n"),
    ("shape", "core/store/a.cc", "int a; \n"),
    ("shape", "core/store/a.cc", "\tint a;\n"),
    ("shape", "core/store/a.cc", "// TO" + "DO later\n"),
    ("shape", "core/store/a.cc", "int a;"),
    ("functions", "core/store/a.cc", LONG_FUNCTION),
    ("headers", "core/store/a.h", "#pragma once\n"),
    ("headers", "core/store/a.h", "// What it is.\n"),
    ("headers", "core/store/a.h", "// What it is: no #pragma once.\n"),
    ("dead", "core/store/a.cc", "int a;\n"),
    ("imports", "tests/sim/a_test.py", "import sys\nsys.path.insert(0, '../cluster')\n"),
    ("imports", "apps/playground/build", "#!/usr/bin/env python3\nimport sys\nsys.path += ['..']\n"),
    ("imports", "tests/sim/a_test.py", "from sys import argv, path\n"),
    ("imports", "tests/sim/a_test.py", "import site\nsite.addsitedir('..')\n"),
    ("documents", "core/README.md", "[a page](../net/README.md)\n"),
    ("documents", "core/STORE.md", "[a page](MISSING.md)\n"),
    ("documents", "README.md", "[a heading](#start)\n"),
    ("documents", "README.md", "Read `core/raft/raft.h` first.\n"),
]


def complaints_of(rule, root):
    return {
        "arrows": lambda: rules.include_arrows(root)[0],
        "determinism": lambda: rules.determinism(root),
        "inputs": lambda: rules.narrow_inputs(root),
        "versions": lambda: rules.old_versions(root),
        "shape": lambda: rules.shape(root),
        "functions": lambda: rules.functions(root),
        "headers": lambda: rules.headers(root),
        "dead": lambda: rules.dead_files(root),
        "imports": lambda: rules.python_imports(root),
        "documents": lambda: links.documents(root),
    }[rule]()


def check_that_rules_bite():
    for rule, name, content in BROKEN:
        with tempfile.TemporaryDirectory() as folder:
            path = pathlib.Path(folder) / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(content)
            if not complaints_of(rule, pathlib.Path(folder)):
                yield f"the rule '{rule}' does not notice {content[:60]!r} in {name}"
    if not rules.top_level(["vendor"]):
        yield "the rule 'top level' does not notice a folder 'vendor'"


def check_top_level():
    listed = subprocess.run(["git", "-C", ROOT, "ls-files"], capture_output=True, text=True, check=False)
    if listed.returncode != 0:
        return []  # a copy without .git
    return rules.top_level(sorted({name.split("/")[0] for name in listed.stdout.split("\n") if name}))


def check_format():
    program = shutil.which("clang-format")
    if program is None:
        print("clang-format is not installed: formatting is not checked")
        return []
    files = [str(path) for path, _ in rules.sources(ROOT)]
    done = subprocess.run([program, "--dry-run", "--Werror", *files], capture_output=True, text=True, check=False)
    return [line for line in done.stderr.split("\n") if ": error:" in line]


def main():
    complaints = list(check_that_rules_bite())
    arrows, count = rules.include_arrows(ROOT)
    complaints += arrows
    for rule in ("determinism", "inputs", "versions", "shape", "functions", "headers", "dead", "imports", "documents"):
        complaints += complaints_of(rule, ROOT)
    complaints += check_top_level() + check_format()
    for complaint in complaints:
        print(complaint)
    print(f"counts: include arrows: {count}")
    print(f"counts: house rules tested: {len(BROKEN) + 1}")
    return 1 if complaints or count == 0 else 0


if __name__ == "__main__":
    sys.exit(main())
