package live_test

import (
	"context"
	"fmt"
	"os"
	"strconv"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/filelog"
	"dongne/full/internal/sharedlog/live"
)

// sum is a machine that adds numbers. A request is a number, and its result is the new total.
type sum struct{ total int }

func (m *sum) Prepare(_ sharedlog.Position, requests []int) []sharedlog.Prepared[int] {
	var prepared []sharedlog.Prepared[int]
	for _, q := range requests {
		if q == 0 { // changes nothing, so it needs no command
			prepared = append(prepared, sharedlog.Prepared[int]{Done: true, Result: m.total})
			continue
		}
		prepared = append(prepared, sharedlog.Prepared[int]{Commands: [][]byte{[]byte(strconv.Itoa(q))}})
	}
	return prepared
}

func (m *sum) Apply(b *sharedlog.Batch) (totals []int) {
	for _, c := range b.Commands {
		n, _ := strconv.Atoi(string(c.Data))
		m.total += n
		totals = append(totals, m.total)
	}
	return totals
}

func (m *sum) Snapshot() ([]byte, bool) { return []byte(strconv.Itoa(m.total)), true }

func (m *sum) Restore(state []byte) (err error) {
	m.total, err = strconv.Atoi(string(state))
	return err
}

// This example stores a state machine in files. Acknowledged writes are still there when the log is
// reopened.
func Example() {
	dir, err := os.MkdirTemp("", "sum-")
	if err != nil {
		fmt.Println(err)
		return
	}
	defer os.RemoveAll(dir)
	ctx := context.Background()
	for range 2 {
		engine, report, err := filelog.Open(dir, filelog.Options{})
		if err != nil {
			fmt.Println(err)
			return
		}
		log, err := live.Start(ctx, engine, &sum{}, live.Options{})
		if err != nil {
			fmt.Println(err)
			return
		}
		total, err := log.Propose(ctx, 20)
		fmt.Println(report, "->", total, err)
		total, err = log.Propose(ctx, 1)
		fmt.Println(total, err)
		log.Close()
	}
	// Output:
	// no slots -> 20 <nil>
	// 21 <nil>
	// slots 1 to 2 in 1 segments -> 41 <nil>
	// 42 <nil>
}
