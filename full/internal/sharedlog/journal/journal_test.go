package journal_test

import (
	"context"
	"fmt"
	"os"
	"time"

	"dongne/full/internal/sharedlog/journal"
	_ "dongne/full/internal/testutil/testenv" // ignores exported settings
)

// The total is still there when the journal is opened again.
func Example() {
	dir, err := os.MkdirTemp("", "stars-")
	if err != nil {
		fmt.Println(err)
		return
	}
	defer os.RemoveAll(dir)
	getenv := func(name string) string { return map[string]string{"DATA_DIR": dir}[name] }

	type state struct {
		Total int `json:"total"`
	}
	type change struct {
		Stars int `json:"stars"`
	}
	config := journal.Config[state, change, int]{
		Service: "stars",
		Apply: func(s *state, _ time.Time, c change) (int, error) {
			s.Total += c.Stars
			return s.Total, nil
		},
	}

	ctx := context.Background()
	for range 2 {
		db, err := journal.OpenDB(ctx, getenv, config)
		if err != nil {
			fmt.Println(err)
			return
		}
		fmt.Println(db.Propose(ctx, change{Stars: 5}))
		db.Close()
	}
	// Output:
	// 5 <nil>
	// 10 <nil>
}

// With Open, the caller keeps the state, and every start applies all changes again.
func ExampleOpen() {
	dir, err := os.MkdirTemp("", "stars-")
	if err != nil {
		fmt.Println(err)
		return
	}
	defer os.RemoveAll(dir)
	getenv := func(name string) string { return map[string]string{"DATA_DIR": dir}[name] }
	ctx := context.Background()
	for range 2 {
		total := 0
		log, err := journal.Open(ctx, getenv, "stars", func(_ time.Time, stars int) int {
			total += stars
			return total
		})
		if err != nil {
			fmt.Println(err)
			return
		}
		fmt.Println(total)
		fmt.Println(log.Propose(ctx, 5))
		fmt.Println(log.Propose(ctx, 3))
		log.Close()
	}
	// Output:
	// 0
	// 5 <nil>
	// 8 <nil>
	// 8
	// 13 <nil>
	// 16 <nil>
}
