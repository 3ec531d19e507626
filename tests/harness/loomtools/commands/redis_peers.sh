#!/usr/bin/env bash
# Installs Redis 6.2, Redis 8 and Valkey 9 from conda-forge under build/peers, and prints the value for REDIS_PEERS:
#   REDIS_PEERS=$(tests/run redis-peers) tools/test --only interop
# It needs micromamba only for the servers that are not installed yet.
set -euo pipefail
peers=$(cd "$(dirname "$0")/../../../.." && pwd)/build/peers

usage() { sed -n '2,/^set/s/^# \{0,1\}//p' "$0"; }
case ${1-} in
  '') ;;
  --help) usage && exit 0 ;;
  *) usage >&2 && exit 2 ;;
esac

programs=
# The minor versions are fixed, so that a new release does not change the result of a test.
for package in redis-server=6.2 redis-server=8.8 valkey-server=9.1; do
  prefix=$peers/${package/=/-}
  program=$prefix/bin/${package%=*}
  if ! "$program" --version &>/dev/null; then
    if ! command -v micromamba >/dev/null; then
      echo "tests/run redis-peers: installing $package needs micromamba on PATH" >&2
      exit 1
    fi
    rm -rf "$prefix"
    micromamba create --yes --quiet --root-prefix "$peers/cache" --prefix "$prefix" \
      --override-channels --channel conda-forge "$package" >&2
    "$program" --version >&2
  fi
  programs+=${programs:+:}$program
done
echo "$programs"
