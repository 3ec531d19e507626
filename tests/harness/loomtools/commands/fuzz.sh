#!/usr/bin/env bash
# Fuzzes the code that reads bytes from outside.
#
# That is clients' commands, HTTP requests, RESTORE's payloads, other nodes' frames, the log on disk,
# RDB and append-only files. Needs clang (tools/setup --check).
#
#   tests/run fuzz                 each target of tests/fuzz for a minute, with a fresh seed
#     --target NAME            only this one; may be given several times
#     --seconds N | --runs N   for so long, or so many inputs: the same ones for the same seed
#     --seed S
#   tests/run fuzz --target NAME FILE...   only these inputs, as when something was found
#   tests/run fuzz --write-corpus  the seeds of peer_frame and wal_record anew, after a format has changed
#
# What is learnt stays in build/fuzz/corpus and is gone on from; with --runs it is left alone. Ends
# with 1 when something was found, with 77 when there is no clang.
set -euo pipefail
root=$(cd "$(dirname "$0")/../../../.." && pwd)
build="$root/build/fuzz"
cd "$root"

targets=()
inputs=()
limit=(-max_total_time=60)
learn=yes
seed=$((RANDOM * 32768 + RANDOM + 1))
write_corpus=no
while [[ $# -gt 0 ]]; do
  case $1 in
    --target) targets+=("$2") && shift ;;
    --seconds) limit=("-max_total_time=$2") && shift ;;
    --runs) limit=("-runs=$2") learn=no && shift ;;
    --seed) seed=$2 && shift ;;
    --write-corpus) write_corpus=yes ;;
    --help) sed -n '2,/^set/{/^#/s/^# \{0,1\}//p}' "$0" && exit 0 ;;
    -*) echo "tests/run fuzz: unknown option $1; see --help" >&2 && exit 2 ;;
    *) inputs+=("$(realpath "$1")") ;;
  esac
  shift
done
all=(tests/fuzz/*_fuzz.cc)
all=("${all[@]##*/}")
all=("${all[@]%_fuzz.cc}")
[[ ${#targets[@]} -gt 0 ]] || targets=("${all[@]}")
for target in "${targets[@]}"; do
  [[ " ${all[*]} " == *" $target "* ]] || { echo "tests/run fuzz: no target $target; there are: ${all[*]}" >&2 && exit 2; }
done
if [[ ${#inputs[@]} -gt 0 && ${#targets[@]} -ne 1 ]]; then
  echo "tests/run fuzz: whose inputs are these? Name one --target" >&2
  exit 2
fi

if ! echo 'extern "C" int LLVMFuzzerTestOneInput(const char*, long) { return 0; }' |
  tools/cmake/clang++ -x c++ -fsanitize=fuzzer,address - -o /dev/null 2>/dev/null; then
  echo "tests/run fuzz: no clang++ that builds fuzzers; tools/setup --check installs it" >&2
  exit 77
fi

if command -v ccache >/dev/null; then
  export CMAKE_CXX_COMPILER_LAUNCHER=ccache
fi
mkdir -p "$build"
build_targets() {
  echo "building $* ..." >&2
  {
    cmake -S tests/fuzz -B "$build" -G Ninja -DCMAKE_CXX_COMPILER="$PWD/tools/cmake/clang++" &&
      cmake --build "$build" -j "${CMAKE_BUILD_PARALLEL_LEVEL:-$(nproc)}" --target "$@"
  } >"$build/build.log" 2>&1 || { tail -n 60 "$build/build.log" >&2 && exit 1; }
}

if [[ $write_corpus == yes ]]; then
  build_targets make_corpus
  exec "$build/make_corpus" tests/fuzz/corpus
fi
build_targets "${targets[@]}"
if [[ ${#inputs[@]} -gt 0 ]]; then
  exec "$build/${targets[0]}" "${inputs[@]}"
fi

failed=0
for target in "${targets[@]}"; do
  learnt="$build/corpus/$target"  # The fuzzer writes into the first folder it is given.
  if [[ $learn == no ]]; then
    learnt="$build/forgotten/$target"
    rm -rf "$learnt"
  fi
  mkdir -p "$learnt" "$build/found"
  log="$build/$target.log"
  echo "$target: seed $seed"
  # Memory is bounded, so that a length which is believed is found as well.
  if "$build/$target" "${limit[@]}" -seed="$seed" -max_len=4096 -timeout=20 -rss_limit_mb=1024 \
    -malloc_limit_mb=64 -artifact_prefix="$build/found/$target-" "$learnt" "tests/fuzz/corpus/$target" >"$log" 2>&1; then
    grep -E '^#[0-9]+\s+DONE|^Done' "$log" | cut -c 1-100
    continue
  fi
  failed=1
  grep -vE '^#[0-9]|NEW_FUNC' "$log" | tail -n 50
  found=$(sed -n 's/.*Test unit written to //p' "$log" | tail -n 1)
  echo "$target: FOUND something; again with: tests/run fuzz --target $target ${found#"$root/"}"
done
exit $failed
