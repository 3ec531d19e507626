#!/usr/bin/env bash
# Runs whole clusters in virtual time, under the faults that each seed draws.
#
#   tests/run simulate --seed S              that run again, exactly; --verbose prints what happens
#   tests/run simulate --minutes N           fresh seeds for so long; --seconds N, --seeds COUNT likewise
#     --jobs J                           so many at a time
#     --nodes N | MIN-MAX                instead of 3-7
#     --fault KIND,... | none            only these (a seed's run depends on it)
#     --with, --without TRAIT,...        only runs that have, or lack, these traits and workloads; see --help
#     --only TRAIT,...                   like --with, and without any other workload
#     --duration SECONDS                 of clients and faults
#     --twice                            runs each seed again, and compares the traces
#     --leaders                          also reports a majority that hears each other and elects no leader in
#                                        time; off by default, since it may report legitimate waits
#     --preset debug|release|asan        which build; release unless told otherwise
#
# Ends with 1 when something that must hold did not, and names the seeds; with 2 when nothing ran.
set -euo pipefail
root=$(cd "$(dirname "$0")/../../../.." && pwd)
preset=release
arguments=()
while [[ $# -gt 0 ]]; do
  case $1 in
    --preset) preset=$2 && shift ;;
    *) arguments+=("$1") ;;
  esac
  shift
done
"$root/tools/build" "$preset" simulator
exec "$root/build/$preset/tests/simulator" "${arguments[@]}"
