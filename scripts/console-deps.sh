#!/usr/bin/env bash
# Fetches the JavaScript libraries of the web console from the npm registry into httpapi/console/vendor.
set -euo pipefail

preact=11.3.0
htm=3.1.1

cd "$(dirname "$0")/../httpapi/console/vendor"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
for package in preact@$preact htm@$htm; do
	tarball=$(npm pack --silent --pack-destination "$work" "$package")
	mkdir "$work/${package%@*}"
	tar -xzf "$work/$tarball" -C "$work/${package%@*}" --strip-components=1
done

# Browsers resolve the bare name "preact" only with an inline import map, which the page's Content-Security-Policy
# forbids. The source maps are not part of the program.
copy() { sed -e 's|from"preact"|from"./preact.js"|' -e '/^\/\/# sourceMappingURL=/d' "$work/$1" >"$2"; }
copy preact/dist/preact.mjs preact.js
copy preact/hooks/dist/hooks.mjs hooks.js
copy htm/dist/htm.mjs htm.js
cp "$work/preact/LICENSE" LICENSE.preact
cp "$work/htm/LICENSE" LICENSE.htm
sha256sum -- *.js LICENSE.* >SHA256SUMS
echo "httpapi/console/vendor has preact $preact and htm $htm"
