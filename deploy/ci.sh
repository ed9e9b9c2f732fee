#!/usr/bin/env bash
# Builds the release files from the last commit, and tests the Debian package and the archive.
# It has no arguments. It needs root, dpkg, systemd and Go.
set -euo pipefail
cd "$(dirname "$0")"

go test -v -count=1 -tags installed -run TestInstalled .
