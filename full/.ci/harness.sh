# The harness step of .ci/run, which sources this file.

# harness WANT ARGUMENTS… starts maelstrom in the background. WANT is the expected exit code.
# A run is idle most of the time, so several can run in parallel.
runs=() pids=()
harness() {
	runs+=("$*")
	"$scratch/maelstrom" "$2" --store "$scratch/store${#runs[@]}" "${@:3}" >"$scratch/run${#runs[@]}" 2>&1 &
	pids+=($!)
}

# harness_end waits for the started runs, and fails if one exits with an unexpected code.
harness_end() {
	local i want code
	for i in "${!runs[@]}"; do
		want=${runs[i]%% *} code=0
		echo "maelstrom ${runs[i]#* }"
		wait "${pids[i]}" || code=$?
		if [ "$code" -ne "$want" ]; then
			cat "$scratch/run$((i + 1))"
			echo "exit code $code, want $want"
			return 1
		fi
		grep -E '^  (operations|messages|challenge|VALID|INVALID|- )|seeds|: VALID$' "$scratch/run$((i + 1))" || true
	done
	runs=() pids=()
}

faults=(--nemesis "partition,kill,pause" --nemesis-interval 2)

# step_harness runs check, real chat and pay processes with faults, two mutants that the harness
# must catch, the other workloads and the examples.
step_harness() {
	go build -ldflags='-s -w' -o "$scratch/maelstrom" ./maelstrom
	harness 0 check
	harness_end
	harness 0 services -w chat --node-count 3 --time-limit 12 "${faults[@]}" --seed 8
	harness 0 services -w pay --node-count 3 --time-limit 12 "${faults[@]}" --seed 10
	harness_end
	# A seed does not fix the timing of real processes, so use mutants that fail many times in each run.
	harness 1 test -w broadcast --node-count 3 --time-limit 3 --rate 50 --seed 11 \
		--bin "$scratch/maelstrom" -- node mutant broadcast-forgetful
	harness 1 test -w bank --node-count 3 --time-limit 5 --rate 100 --seed 11 \
		--bin "$scratch/maelstrom" -- node mutant bank-keyless
	harness_end
	workloads
	challenges
}

# workloads makes short runs and simulations of the workloads, and of the services on other stores.
workloads() {
	local on_postgres=(--store postgres --node-count 2 --time-limit 12 --recovery 90
		--nemesis "partition,kill,store-restart" --nemesis-interval 3)
	local weather=partition,store-partition,one-way,kill,pause,loss,duplicate,reorder,slow,slow-disk,stall,lost-reply
	harness 0 test -w broadcast --node-count 5 --time-limit 8 --rate 50 "${faults[@]}" --nemesis-seed 2
	harness 0 test -w pn-counter --node-count 3 --time-limit 8 --rate 100 --staleness 1 "${faults[@]}" --nemesis-seed 3
	harness 0 test -w bank --node-count 3 --time-limit 8 --rate 50 "${faults[@]}" --nemesis-seed 4
	harness_end
	harness 0 test -w txn-list-append --node-count 3 --time-limit 8 --rate 100 "${faults[@]}" --nemesis-seed 5
	harness 0 test -w kafka --node-count 2 --concurrency 2n --time-limit 8 --rate 100 \
		--nemesis partition --nemesis-interval 2
	harness_end
	harness 0 services -w chat --store etcd --node-count 3 --time-limit 12 "${faults[@]}" --seed 9
	# These seeds start by cutting open connections, and both crash and shut down a running database.
	harness 0 services -w chat "${on_postgres[@]}" --seed 70
	harness 0 services -w pay "${on_postgres[@]}" --seed 17
	harness_end
	harness 0 sim -w broadcast --seeds 1-250 --nemesis partition,one-way,kill,pause,loss,duplicate,reorder,slow,slow-disk
	harness 0 sim -w g-counter --seeds 1-250 --staleness 1 --nemesis $weather
	harness 0 sim -w pn-counter --seeds 1-250 --staleness 1 --nemesis $weather
	harness 0 sim -w bank --seeds 1-125 --nemesis $weather
	harness_end
}

# reject_note PATTERN fails if a run printed a matching note. A run whose nodes never replicate can
# still be valid, and only a note reveals the problem.
reject_note() {
	! grep -iE "^  Note: .*$1" "$scratch"/run*
}

# The root's examples run the Gossip Glomers challenges with the official command lines. A data race
# makes a node exit, which fails its run. The latency targets of 3d and 3e depend on the machine's
# load, so they are not asserted here. A test in test/small asserts them in virtual time.
challenges() {
	local go=$scratch/examples broadcast=(test -w broadcast --time-limit 20)
	local busy=(--concurrency 2n --time-limit 20 --rate 1000)
	local txn=(test -w txn-rw-register "${busy[@]}" --availability total --bin "$go/6-txn")
	local -x GORACE="halt_on_error=1 atexit_sleep_ms=0"
	CGO_ENABLED=1 go -C .. build -tags maelstrom -race -o "$go/" ./maelstrom/examples/...
	# With the race detector on a busy machine, the hub of 25 nodes falls behind, and the retries keep
	# it behind. So that run uses a plain build, and a smaller one looks for races.
	go -C .. build -tags maelstrom -o "$go/3d-plain" ./maelstrom/examples/3d-efficient-broadcast
	harness 0 test -w echo --node-count 1 --time-limit 10 --bin "$go/1-echo"
	harness 0 "${broadcast[@]}" --node-count 1 --rate 10 --bin "$go/3b-naive-broadcast"
	harness 0 "${broadcast[@]}" --node-count 5 --rate 10 --bin "$go/3b-naive-broadcast"
	harness 0 "${broadcast[@]}" --node-count 5 --rate 10 --nemesis partition --bin "$go/3c-broadcast"
	harness 0 "${broadcast[@]}" --node-count 25 --rate 100 --latency 100 --bin "$go/3d-plain"
	harness 0 "${broadcast[@]}" --node-count 5 --rate 20 --latency 100 --bin "$go/3d-efficient-broadcast"
	harness 0 test -w g-counter --node-count 3 --rate 100 --time-limit 20 --nemesis partition --bin "$go/4-counter"
	harness 0 test -w unique-ids --time-limit 30 --rate 1000 --node-count 3 --availability total --nemesis partition \
		--bin "$go/2-unique-ids"
	harness_end
	harness 0 test -w kafka --node-count 1 "${busy[@]}" --bin "$go/5a-kafka"
	harness 0 test -w kafka --node-count 2 "${busy[@]}" --bin "$go/5b-shared-kafka"
	harness 0 test -w kafka --node-count 2 "${busy[@]}" --bin "$go/5c-sharded-kafka"
	harness_end
	reject_note 'returned (a committed offset|an offset that was committed)'
	harness 0 "${txn[@]}" --node-count 1 --consistency-models read-uncommitted
	# This seed leaves enough time between the partitions for writes to replicate.
	harness 0 "${txn[@]}" --node-count 2 --consistency-models read-uncommitted --nemesis partition --nemesis-seed 1
	harness 0 "${txn[@]}" --node-count 2 --consistency-models read-committed --nemesis partition --nemesis-seed 1
	harness_end
	reject_note 'no node ever read a value'
}
