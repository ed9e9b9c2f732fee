# Selects and runs Go tests for .ci/run, which sources this file.

# summarize_failures FILE prints each failed test with its first two messages, from the output of
# go test -v. They are hard to find among the logs of the test's processes.
summarize_failures() {
	awk '/^=== / { test = $3 }
		/^    [a-z0-9_]+\.go:[0-9]+: / && $1 !~ /^process\.go:/ && count[test]++ < 2 {
			first[test] = first[test] "\n" substr($0, 1, 200)
		}
		$1 == "---" && $2 == "FAIL:" { print "FAIL: " $3 first[$3] }
		/^(ok|FAIL)[ \t]/ { split("", count); split("", first) } # the end of a package' "$1"
}

# go_test ARGUMENTS… runs go test, and shows the packages that passed or the tests that failed.
# A skipped test is a failure. go vet has its own step.
go_test() {
	local out=$scratch/$step.out code=0
	go test -v -vet=off -count=1 "$@" >"$out" 2>&1 || code=$?
	if [ "$code" -ne 0 ]; then
		awk 'NR == FNR { if ($1 == "---") ended[$2 $3]; next } # the first pass notes how each test ended
			/^=== / { quiet = ("PASS:" $3) in ended && !(("FAIL:" $3) in ended); next }
			!/^(PASS$|ok | *--- PASS)/ && !(quiet && /^    / && $1 != "---")' "$out" "$out"
		summarize_failures "$out"
		return "$code"
	fi
	grep -aE '^ok' "$out"
	echo "$(grep -acE '^ *--- PASS' "$out") tests passed"
	if grep -aE '^ *--- SKIP' "$out"; then
		echo "no test may be skipped in CI"
		return 1
	fi
}

# go_test_twice TESTS ARGUMENTS… is like go_test for the named tests, but repeats those that did not
# pass. It notes them in $scratch/repeated.
go_test_twice() {
	local passed failed
	if go_test -run="$(any_of $1)" "${@:2}"; then
		return
	fi
	if grep -qaE '^ *--- SKIP' "$scratch/$step.out"; then
		return 1
	fi
	passed=$(awk '/^--- PASS: / { print $3 }' "$scratch/$step.out")
	failed=$(grep -vxF "$passed" <<<"$1") # the step fails here if no single test is to blame
	echo "REPEATING after a failure:" $failed
	go_test -run="$(any_of $failed)" "${@:2}"
	echo $failed >>"$scratch/repeated"
}

# any_of NAME… prints a pattern for the flags -run and -skip that matches exactly these tests.
any_of() {
	local IFS='|'
	echo "^($*)\$"
}

# omit PATTERN… prints a flag that makes go test leave out the matching tests, except in the long run.
omit() {
	local IFS='|'
	if $long; then echo -skip=; else echo "-skip=$*"; fi
}

# tests_in FILE… prints the names of the tests in Go files.
tests_in() {
	grep -ohP '^func \KTest\w+(?=\(\w+ \*testing\.T\))' "$@" | sort -u
}

# packages_of FILE… prints the directories of the files. The reverse order starts the slow
# test/system first.
packages_of() {
	dirname "$@" | sort -ru
}

# find_files PATTERN GLOB prints the matching files that have a matching line, in those packages of
# the main module that have tests.
find_files() {
	local globs
	globs=$(go list -tags=system -f "{{if or .TestGoFiles .XTestGoFiles}}{{.Dir}}/$2{{end}}" ./...)
	grep -lE "$1" ${globs//"$PWD"/.}
}

# export_invalid_settings gives every documented setting an invalid value, so that a test fails if it
# uses the developer's settings; see internal/testutil/testenv. It leaves out HOME, and the variable
# that would direct such a test to the metadata address of ECS.
export_invalid_settings() {
	local name
	for name in $(grep -oP '^\| `\K[A-Z][A-Z0-9_]+' docs/settings.md | grep -vE '^HOME$|RELATIVE_URI'); do
		export "$name=::invalid"
	done
}
