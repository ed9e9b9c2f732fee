# The long steps of .ci/run, which sources this file. The step harness is in harness.sh.

step_crossvet() {
	local errors
	GOOS=darwin GOARCH=arm64 go vet "-gcflags=all=$unoptimized" ./...
	GOOS=windows go vet "-gcflags=all=$unoptimized" ./maelstrom/...
	errors=$(GOOS=windows go build "-gcflags=all=$unoptimized" . ./{auth,chat,geo,logs,pay,search} \
		./examples/... 2>&1 | grep -v '^#' || true)
	if [[ $errors != *'use WSL'* || $errors == *$'\n'* ]]; then
		printf 'a build for Windows must fail with one message, but printed:\n%s\n' "$errors"
		return 1
	fi
}

step_othergo() {
	export_invalid_settings
	go_test -tags=system,toolchains -timeout=20m -run=AcrossGo ./test/system
}

# The tag system adds tests, and gives some tests of the step test a real engine instead of a fake.
# They get other responses than the step test, so the specs are checked again.
step_system() {
	test_and_record -tags=system -timeout=45m -p=4 ./...
	step_specs
}

step_sql() {
	export_invalid_settings
	cd examples/sql
	go_test -tags=system ./...
}

step_race() {
	race_test -timeout=30m ./...
	# Some concurrent code of these packages runs only in their system tests.
	race_test -tags=system -parallel=4 ./search/node ./maelstrom/{cluster,services} ./internal/backup
	race_test -tags=system -run='^Test(ChangedRulesAgreeWithModel|InterruptedMove|DebugAddr)$' \
		./internal/sharedlog/{journal,store} ./internal/serve
}

step_e2e() {
	cd test/e2e
	go_test -timeout=45m -parallel=4 ./...
}

step_install() {
	go_test -tags=installed -run=TestInstalled ./deploy
}

step_kubernetes() {
	cp -r deploy/operator "$scratch"
	go -C "$scratch/operator" generate ./...
	diff -ru deploy/operator "$scratch/operator" || { echo "run go generate ./... in deploy/operator"; return 1; }
	cd test/kubernetes
	go_test -timeout=20m -parallel=5 .
}

step_graphql() {
	cd examples/graphql
	go_test -tags=system ./...
	race_test ./...
}

# The first tier and the releases' stored data, ten years from now and west of Greenwich.
step_later() {
	GOFLAGS+=" -overlay=$(later_overlay)" # also for the programs that tests build
	local -x TZ=America/St_Johns DONGNE_SECONDS_AHEAD=$((3653 * 24 * 3600))
	go_test ./...
	(cd .. && go_test ./...)
	step_released
}

# The first tier with the code that macOS uses, and with a long TMPDIR behind a link, as on macOS.
# Nearly every package imports such code. One system test checks the services of a killed gateway.
step_portable() {
	GOFLAGS+=" -overlay=$(portable_overlay)"
	local -x TMPDIR=$scratch/a-link-with-a-name-that-is-longer-than-on-macos/
	ln -s "$(mktemp -d -p "$scratch")" "${TMPDIR%/}"
	go_test ./...
	go_test -tags=system -run=TestNoOrphans ./test/system
}

# test_seeds PACKAGE… runs both tiers at full size, in random order and with fresh seeds.
test_seeds() {
	local -x DONGNE_SEED=random DONGNE_SEEDS=$seeds DONGNE_KILLS=$kills
	go_test -tags=system -shuffle=on -timeout=45m -p=3 "$@"
}

step_seeds-harness() {
	test_seeds ./maelstrom/...
}

step_seeds-services() {
	test_seeds ./{auth,chat,geo,logs,pay,search}/...
}

step_seeds-other() {
	local packages
	packages=$(go list -tags=system ./...)
	test_seeds $(grep -vE '^dongne/full/(maelstrom|auth|chat|geo|logs|pay|search)(/|$)' <<<"$packages")
}

step_opensearch() {
	DONGNE_SEED=random go_test -tags=system,opensearch -timeout=20m -run=TestOpenSearch ./logs/elastic
}

step_collector() {
	cd test/collector
	DONGNE_KILLS=$kills go_test -timeout=30m -parallel=4 ./...
}

step_bench() {
	cd bench
	CGO_ENABLED=1 GOFLAGS=$optimized_flags go_test -timeout=30m -parallel=4 ./...
}
