"""Reads the commands and flags of the three programs from their --help."""

import re

from support.certificates import must


def help_texts(programs):
    """The help of every command, by its full name, such as "vesperctl member add"."""
    texts = {}
    waiting = ["vesperd", "vesperctl", "vesper-sim"]
    for command in waiting:
        name, *words = command.split()
        texts[command] = must([getattr(programs, name.replace("-", "_")), *words, "--help"])
        for items in re.findall(r"commands:\n((?:  .*\n)+)", texts[command]):
            waiting += [f"{command} {word}" for word in re.findall(r"^  (\S+)", items, re.MULTILINE)]
    return texts


def help_as_etcd(programs):
    return must([programs.vesperd, "--name=any", "--help"])


def listed_flags(text):
    """Returns the flags that have their own entry in a help text, and not those that a description only mentions."""
    return set(re.findall(r"^  (--[\w-]+)", text, re.MULTILINE))
