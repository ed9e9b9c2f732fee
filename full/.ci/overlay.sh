# Imitates other machines for .ci/run, which sources this file. Each function writes an overlay for
# the go command, and prints its path; see -overlay in "go help build".

# write_overlay DIR turns the lines "FILE<tab>REPLACEMENT" of its input into DIR/overlay.json. An
# empty replacement removes the file.
write_overlay() {
	awk -F '\t' 'BEGIN { print "{\"Replace\": {" }
		{ printf "%s\"%s\": \"%s\"\n", (NR > 1 ? "," : ""), $1, $2 }
		END { print "}}" }' >"$1/overlay.json"
	echo "$1/overlay.json"
}

# later_overlay patches the standard library, so that the clock and the times of files are
# DONGNE_SECONDS_AHEAD seconds ahead. libfaketime cannot do that, because Go does not use libc.
later_overlay() {
	local dir=$scratch/later source
	source=$(go env GOROOT)/src
	mkdir -p "$dir"
	cat >"$dir/ahead.go" <<-'END'
		package time

		import "syscall"

		var Ahead = func() Duration {
			seconds, _ := syscall.Getenv("DONGNE_SECONDS_AHEAD")
			d, _ := ParseDuration(seconds + "s")
			return d
		}()
	END
	{
		printf '%s\t%s\n' "$source/time/ahead.go" "$dir/ahead.go"
		patch_copy "$dir" "$source/time/time.go" \
			's/sec += unixToInternal - minWall/& + int64(Ahead\/Second)/'
		patch_copy "$dir" "$source/os/stat_linux.go" 's/fs.modTime = .*/&.Add(time.Ahead)/'
		patch_copy "$dir" "$source/os/file_posix.go" 's/NsecToTimespec(t/&.Add(-time.Ahead)/'
	} | write_overlay "$dir"
}

# portable_overlay replaces the files for Linux with those that macOS and the BSDs use. It keeps
# test/system as it is, because those tests need Linux only to observe the programs.
portable_overlay() {
	local dir=$scratch/portable file
	mkdir -p "$dir"
	{
		git ls-files '*_linux.go' '*_linux_test.go' ':!test/system' | sed "s|.*|$PWD/&\t|"
		for file in $(git grep -l '^//go:build .*!linux' '*.go'); do
			patch_copy "$dir" "$PWD/$file" '/^\/\/go:build/d'
		done
	} | write_overlay "$dir"
}

# patch_copy DIR FILE SCRIPT edits a copy of FILE in DIR with sed, and prints a line for
# write_overlay. It fails if the script changes nothing.
patch_copy() {
	local copy
	copy=$(mktemp -p "$1" --suffix=.go)
	sed "$3" "$2" >"$copy"
	if cmp -s "$2" "$copy"; then
		echo "cannot patch $2; adapt .ci/overlay.sh to it" >&2
		return 1
	fi
	printf '%s\t%s\n' "$2" "$copy"
}
