"""Links a program of an ordinary build with a changed core or net, for planted bugs, mutants and coverage."""

import json
import os
import re
import shlex
from collections.abc import Collection
from pathlib import Path

from support.timed_runs import must


class Linker:
    """Links a program as an ordinary build does, but with other objects for the libraries of `folder`."""

    def __init__(self, build: Path, program: Path, target: str = "apps/vesper-sim", folder: str = "core") -> None:
        self.build, self.program, self.target = build.resolve(), program, target
        commands = must(["ninja", "-C", build, "-t", "commands", target], "reading the build").output
        self.words = shlex.split(commands.splitlines()[-1])
        self.compiler = self.words[0]
        self.commands: dict[str, list[str]] = {}  # the compiler and the flags of each archive
        self.libraries = self.libraries_of(f"{folder}/")

    def libraries_of(self, folder: str) -> dict[str, list[str]]:
        """Maps each archive of the folder to its source files. Both are relative paths, such as core/raft/log.cc."""
        libraries = {}
        for target in json.loads((self.build / "meson-info" / "intro-targets.json").read_text()):
            archive = os.path.relpath(target["filename"][0], self.build)
            if archive.startswith(folder):
                [files] = [each for each in target["target_sources"] if "sources" in each]
                # A unity build lists only its generated files, which include the sources.
                paths = files["sources"] + [path for unit in files["generated_sources"]
                                            for path in re.findall("<(.+)>", Path(unit).read_text())]
                libraries[archive] = [folder + path.rpartition(f"/{folder}")[2] for path in paths]
                self.commands[archive] = files["compiler"] + files["parameters"]
        return libraries

    def link(self, objects: list[Path], *flags: str, output: Path | None = None,
             replaced: Collection[str] = ()) -> float:
        """Links `objects` in place of the archives `replaced`, or by default of all libraries of the folder."""
        gone = [word for word in self.words if word in (replaced or self.libraries)]
        instead = {self.target: [output or self.program], **dict.fromkeys(gone, []), gone[0]: objects}
        words = [word for place, word in enumerate(self.words) if word not in instead or word not in self.words[:place]]
        command = [each for word in words[1:] for each in map(str, instead.get(word, [word]))]
        return float(must([self.compiler, *command, *flags], "linking", cwd=self.build).cpu)
