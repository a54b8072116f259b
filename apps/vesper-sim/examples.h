// The example at the top of each --help page of vesper-sim.
#pragma once

#include "apps/help.h"

namespace vesper::app {

inline const Examples kHelpExamples{
    {"vesper-sim",
     {"vesper-sim list leader", "vesper-sim run leader_crash --html crash.html",
      "vesper-sim hunt --help"}},
    {"vesper-sim list", {"vesper-sim list", "vesper-sim list snapshot"}},
    {"vesper-sim run", {"vesper-sim run leader_crash --seed 7 --html crash.html"}},
    {"vesper-sim diff", {"vesper-sim diff leader_crash --set cluster.election_timeout_max=2s"}},
    {"vesper-sim hunt",
     {"vesper-sim hunt leader_crash --seeds 1..10",
      "vesper-sim hunt --seeds 1..3 --write-failures found --shrink"}},
    {"vesper-sim merge",
     {"vesper-sim hunt leader_crash --seeds 1..4 --shard 0/2 --out results/",
      "vesper-sim hunt leader_crash --seeds 1..4 --shard 1/2 --out results/",
      "vesper-sim merge results"}},
    {"vesper-sim shrink", {"vesper-sim shrink failing.toml --out small.toml"}},
    {"vesper-sim explore", {"vesper-sim explore --nodes 3 --terms 1 --entries 1"}},
    {"vesper-sim words", {"vesper-sim words partition", "vesper-sim words election-safety"}},
    {"vesper-sim serve",
     {"vesper-sim serve --no-faults -- etcdctl put name Leslie",
      "vesper-sim serve --max-time 5m --jobs 4 -- ./my-tests"}},
    {"vesper-sim verify", {"vesper-sim verify leader_crash --seeds 1..2"}},
    {"vesper-sim trail", {"vesper-sim trail paper_figure_8 > trail.txt"}},
    {"vesper-sim bench", {"vesper-sim bench --quick --only calm"}},
    {"vesper-sim replay",
     {"vesper-sim serve --no-faults --record run.rec -- etcdctl put name Leslie",
      "vesper-sim replay run.rec --html run.html"}},
    {"vesper-sim check",
     {"vesperctl bench 127.0.0.1:23790 --op mixed --seconds 1 --history run.history",
      "vesper-sim check run.history"}},
};

}  // namespace vesper::app
