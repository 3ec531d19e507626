#!/usr/bin/env bash
# Builds the server of an earlier commit from the repository's history, and prints its path:
#   export RELEASED_SERVER=$(tests/run build-released)    the last release
#   tests/run build-released COMMIT
# The result is kept in the user's cache folder, for all clones. That commit's own tools install its packages and build it.
# It is not optimised, which halves the time of the build. Do not measure its speed.
set -euo pipefail
root=$(cd "$(dirname "$0")/../../../.." && pwd)
last_release=6f168ac # 0.4.0

usage() { sed -n '2,/^set/s/^# \{0,1\}//p' "$0"; }
case ${1-} in
  --help) usage && exit 0 ;;
  -*) usage >&2 && exit 2 ;;
esac
wanted=${1:-$last_release}
if ! commit=$(git -C "$root" rev-parse --quiet --verify "$wanted^{commit}"); then
  echo "tests/run build-released: this clone has no commit $wanted; if it is shallow, run: git fetch --unshallow" >&2
  exit 1
fi

folder=${XDG_CACHE_HOME:-$HOME/.cache}/loomcache/released/$commit
mkdir -p "$folder"
exec 9<"$folder"
flock --wait 3600 9 || { echo "tests/run build-released: another clone is still building in $folder" >&2 && exit 1; }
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
