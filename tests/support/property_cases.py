"""How many cases the tests run of an example property that passes."""

import os

# tests/run sets VESPER_PASSING_CASES in builds with sanitizers, where a property that passes needs many minutes for
# its default of 100 cases.
PASSING_CASES = os.environ.get("VESPER_PASSING_CASES")
PASSING_PARAMS = f"seed=1 max_success={PASSING_CASES}" if PASSING_CASES else "seed=1"
