#!/usr/bin/env bash
# Installs helm, rclone and SeaweedFS from conda-forge under build/programs, and prints the folder to add to PATH:
#   PATH=$PATH:$(tests/run test-programs) tools/test --only k8s
# The tests of the chart and of backups to S3 report a skip without them. It needs micromamba only once.
# With --kubernetes, it installs the programs of tests/run kubernetes instead.
set -euo pipefail
programs=$(cd "$(dirname "$0")/../../../.." && pwd)/build/programs

usage() { sed -n '2,/^set/s/^# \{0,1\}//p' "$0"; }
# The minor versions are fixed, so that a new release does not change the result of a test.
helm=kubernetes-helm=4.2
case ${1-} in
  '') prefix=$programs/installed packages=("$helm" rclone=1.73 seaweedfs=4.18) ;;
  --kubernetes) prefix=$programs/kubernetes packages=("$helm" kubernetes-{server,node,client}"=1.34" coredns=1.8) ;;
  --help) usage && exit 0 ;;
  *) usage >&2 && exit 2 ;;
esac

if [[ $(cat "$prefix/packages" 2>/dev/null) != "${packages[*]}" ]]; then
  if ! command -v micromamba >/dev/null; then
    echo "tests/run test-programs: installing ${packages[*]} needs micromamba on PATH" >&2
    exit 1
  fi
  rm -rf "$prefix"
  micromamba create --yes --quiet --root-prefix "$programs/cache" --prefix "$prefix" \
    --override-channels --channel conda-forge "${packages[@]}" >&2
  echo "${packages[*]}" >"$prefix/packages"
fi
echo "$prefix/bin"
