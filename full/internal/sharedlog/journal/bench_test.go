package journal

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// BenchmarkPause measures how long a snapshot blocks writes without Config.Copy.
func BenchmarkPause(b *testing.B) {
	type item struct {
		ID          int
		Owner, Text string
		CreatedAt   time.Time
	}
	type state struct{ Items map[int]item }
	for _, size := range []struct{ items, textBytes int }{{100_000, 20}, {20_000, 3000}} {
		b.Run(fmt.Sprint(size.items, "x", size.textBytes), func(b *testing.B) {
			s := &state{Items: map[int]item{}}
			for id := range size.items {
				text := strings.Repeat(string('가'+rune(id%10_000)), size.textBytes/len("가"))
				s.Items[id] = item{id, fmt.Sprint("user", id/10), text, time.Now()}
			}
			owned := &dbState[state]{value: s, codec: &codec{version: 1}}
			var snapshot []byte
			for b.Loop() {
				size, err := owned.measure()
				if err != nil {
					b.Fatal(err)
				}
				snapshot = encodeMeasured(owned, size, nil)
			}
			b.ReportMetric(float64(len(snapshot))/1e6, "JSON-MB")
		})
	}
}
