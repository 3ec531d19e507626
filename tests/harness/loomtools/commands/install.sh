#!/usr/bin/env bash
# Installs programs that tests need beside the distribution's, and prints where they are.
#
#   export REDIS_PEERS=$(tests/run install redis-peers)     Redis 6.2, Redis 8 and Valkey 9
#   PATH=$PATH:$(tests/run install test-programs)           helm, rclone and SeaweedFS
#   tests/run install kubernetes                            the programs of tests/run kubernetes
#   export RELEASED_SERVER=$(tests/run install released)    the last release's server, or that of a commit named after it
#
# The first three come from conda-forge into build/, and need micromamba once. A release is built from the repository's
# history with its own tools, into the user's cache folder. It is not optimised, so do not measure its speed.
set -euo pipefail
root=$(cd "$(dirname "$0")/../../../.." && pwd)
last_release=6f168ac # 0.4.0

fail() { echo "tests/run install: $*" >&2 && exit 1; }

# from_conda PREFIX PACKAGE... Each package names its minor version, so that a new release changes no test's result.
from_conda() {
  local prefix=$1
  shift
  command -v micromamba >/dev/null || fail "installing $* needs micromamba on PATH"
  rm -rf "$prefix"
  micromamba create --yes --quiet --root-prefix "$(dirname "$prefix")/cache" --prefix "$prefix" \
    --override-channels --channel conda-forge "$@" >&2
}

redis_peers() {
  local package prefix program programs=
  for package in redis-server=6.2 redis-server=8.8 valkey-server=9.1; do
    prefix=$root/build/peers/${package/=/-}
    program=$prefix/bin/${package%=*}
    if ! "$program" --version &>/dev/null; then
      from_conda "$prefix" "$package"
      "$program" --version >&2
    fi
    programs+=${programs:+:}$program
  done
  echo "$programs"
}

# programs FOLDER PACKAGE...
programs() {
  local prefix=$root/build/programs/$1
  shift
  if [[ $(cat "$prefix/packages" 2>/dev/null) != "$*" ]]; then
    from_conda "$prefix" "$@"
    echo "$*" >"$prefix/packages"
  fi
  echo "$prefix/bin"
}

released() {
  local commit folder
  commit=$(git -C "$root" rev-parse --quiet --verify "$1^{commit}") ||
    fail "this clone has no commit $1; if it is shallow, run: git fetch --unshallow"
  folder=${XDG_CACHE_HOME:-$HOME/.cache}/loomcache/released/$commit
  mkdir -p "$folder"
  exec 9<"$folder"
  flock --wait 3600 9 || fail "another clone is still building in $folder"
  if [[ ! -x $folder/loomcache ]]; then
    mkdir -p "$folder/source"
    git -C "$root" archive "$commit" | tar --extract --directory "$folder/source"
    # The first release has no --run.
    if grep -q -e --run "$folder/source/tools/setup"; then "$folder/source/tools/setup" --run >&2; fi
    echo 'add_compile_options(-O0 -g0 -w)' >"$folder/source/quick.cmake"
    cmake -S "$folder/source" --preset release -DBUILD_TESTING=OFF -DCMAKE_PROJECT_INCLUDE="$folder/source/quick.cmake" >/dev/null
    "$folder/source/tools/build" release loomcache >&2
    mv "$folder/source/build/release/loomcache" "$folder/loomcache"
    rm -rf "$folder/source"
  fi
  echo "$folder/loomcache"
}

usage() { sed -n '2,/^set/s/^# \{0,1\}//p' "$0"; }
helm=kubernetes-helm=4.2
case ${1-} in
  redis-peers) redis_peers ;;
  test-programs) programs installed "$helm" rclone=1.73 seaweedfs=4.18 ;;
  kubernetes) programs kubernetes "$helm" kubernetes-{server,node,client}"=1.34" coredns=1.8 ;;
  released) released "${2:-$last_release}" ;;
  --help) usage ;;
  *) usage >&2 && exit 2 ;;
esac
