"""The gallery of incidents: the table in scenarios/INCIDENTS.md names the bug with which each scenario must fail."""

import re
import sys
from collections.abc import Callable

import planted_runs
from planted_patches import Planted

SCENARIOS = planted_runs.ROOT / "scenarios"
SEEDS = 20


def gallery(patches: list[Planted]) -> list[tuple[str, Planted]]:
    """Each scenario with its bug. Exits if the table and the files do not agree."""
    by_name = {planted.name: planted for planted in patches}
    pairs = []
    listed = set()
    for row in (SCENARIOS / "INCIDENTS.md").read_text().splitlines():
        for scenario in re.findall(r"\]\((incident_\w+)\.toml\)", row):
            bug = row.split("|")[-2].strip(" `")
            listed.add(scenario)
            if bug == "none: the mistake is in the client":
                continue
            if bug not in by_name:
                sys.exit(f"INCIDENTS.md names a planted bug that does not exist: {bug}")
            pairs.append((scenario, by_name[bug]))
    odd = listed ^ {path.stem for path in SCENARIOS.glob("incident_*.toml")}
    if odd:
        sys.exit(f"each incident needs a file and a row in INCIDENTS.md: {', '.join(sorted(odd))}")
    return pairs


def violations(scenario: str) -> list[str]:
    """Runs `scenario` with each seed, and returns the violation's name for each seed that fails."""
    runs = (planted_runs.simulate("run", scenario, "--seed", str(seed)) for seed in range(1, SEEDS + 1))
    return [rule for done in runs for rule in re.findall(r"^FAIL .* violation=(\S+)", done.output, re.MULTILINE)]


def show(pairs: list[tuple[str, Planted]], plant: Callable[[Planted], float]) -> bool:
    """Whether every seed passes without the bug, and fails with it. Requires: no bug is planted yet."""
    passed = [SEEDS - len(violations(scenario)) for scenario, _ in pairs]
    print(f"{'scenario':37}{'passes':8}{'planted bug':37}{'fails':7}rule")
    shown = 0
    for (scenario, planted), passes in zip(pairs, passed):
        plant(planted)
        rules = violations(scenario)
        print(f"{scenario:37}{f'{passes}/{SEEDS}':8}{planted.name:37}{f'{len(rules)}/{SEEDS}':7}"
              + ", ".join(sorted(set(rules))), flush=True)
        shown += passes == len(rules) == SEEDS
    print(f"incidents: {shown} of {len(pairs)} scenarios pass without their bug and fail with it")
    return shown == len(pairs)
