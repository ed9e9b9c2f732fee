# Runs Go tests for .ci/run, which sources this file.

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
	local out=$scratch/$step.out code=0 passed
	go test -v -vet=off -count=1 "$@" >"$out" 2>&1 || code=$?
	if [ "$code" -ne 0 ]; then
		awk 'NR == FNR { if ($1 == "---") ended[$2 $3]; next } # the first pass notes how each test ended
			/^=== / { quiet = ("PASS:" $3) in ended && !(("FAIL:" $3) in ended); next }
			!/^(PASS$|ok | *--- PASS)/ && !(quiet && /^    / && $1 != "---")' "$out" "$out"
		summarize_failures "$out"
		return "$code"
	fi
	grep -aE '^ok' "$out"
	passed=$(grep -acE '^ *--- PASS' "$out") # This fails if -run has selected no test.
	echo "$passed tests passed"
	if grep -aE '^ *--- SKIP' "$out"; then
		echo "no test may be skipped in CI"
		return 1
	fi
}

# race_test ARGUMENTS… is go_test with the race detector. It leaves regexp out, which is safe for
# concurrent use, and very slow under the detector.
race_test() {
	CGO_ENABLED=1 GORACE=atexit_sleep_ms=0 go_test -race -gcflags=regexp/...=-race=false "$@"
}

# test_and_record ARGUMENTS… is go_test with invalid settings. It records the tests' requests and
# responses for the step specs.
test_and_record() (
	export_invalid_settings
	mkdir -p "$scratch/exchanges"
	DONGNE_EXCHANGES=$scratch/exchanges go_test "$@"
)

# export_invalid_settings gives every documented setting an invalid value, so that a test fails if it
# uses the developer's settings; see internal/testutil/testenv. It leaves out HOME, and the variable
# that would direct such a test to the metadata address of ECS.
export_invalid_settings() {
	local name
	for name in $(grep -oP '^\| `\K[A-Z][A-Z0-9_]+' docs/settings.md | grep -vE '^HOME$|RELATIVE_URI'); do
		export "$name=::invalid"
	done
}
