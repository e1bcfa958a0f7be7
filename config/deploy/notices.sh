#!/bin/sh
# Prints the licences and notices of Go and of every module that is linked into a binary.
# Argument: the binary. It fails if a module has no licence file.
set -eu
go=${GO:-go}
cache=$("$go" env GOMODCACHE)
info=$("$go" version -m "$1")

heading() { printf '\n======== %s\n\n' "$*"; }

echo "Dragoman contains the following third-party software."
heading "Go: LICENSE"
goroot=$("$go" env GOROOT)
# Distributions move the licence out of GOROOT.
for file in "$goroot/LICENSE" /usr/share/licenses/go*/LICENSE /usr/share/doc/golang-*-go/copyright; do
  [ ! -f "$file" ] || break
done
cat "$file"

for module in $(echo "$info" | awk '$1 == "dep" { print $2 "@" $3 }'); do
  # The module cache writes an upper-case letter as "!" and the lower-case letter.
  dir=$cache/$(echo "$module" | sed 's/[[:upper:]]/!&/g' | tr '[:upper:]' '[:lower:]')
  [ -d "$dir" ] || "$go" mod download "$module"
  files=$(cd "$dir" && find . -name testdata -prune -o -type f ! -name '*.go' \
    \( -iname '*licen[cs]e*' -o -ipath './licenses/*' -o -iname 'copying*' -o -iname 'notice*' -o -iname 'patents*' \) -print | LC_ALL=C sort)
  if [ -z "$files" ]; then
    echo "cannot write the third-party notices: $module has no licence file" >&2
    exit 1
  fi
  echo "$files" | while read -r file; do
    heading "$module: ${file#./}"
    cat "$dir/$file"
  done
done
