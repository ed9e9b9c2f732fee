package query

import (
	"testing"

	"dongne/full/internal/testutil/testcheck"
	"dongne/full/logs/line"
)

func BenchmarkMatch(b *testing.B) {
	const message = "captured the hold for the listing after the buyer confirmed the handover at the Station, kindly enough"
	for _, c := range []struct {
		name, query string
		kind        line.Kind
		plain       string
		want        bool
	}{
		{"word/miss", "refused", line.String, message, false},
		{"word/hit", "station", line.String, message, true},
		{"word/short value", "error", line.String, "info", false},
		{"word/with i", "timeout", line.String, message, false},
		{"word/of one letter", "x", line.String, message, false},
		{"phrase/miss", `"connection refused"`, line.String, message, false},
		{"phrase/near miss", `"the buyer paid"`, line.String, message, false},
		{"phrase/hit", `"at the station"`, line.String, message, true},
		{"phrase/in Korean", "완료", line.String, "거래가 끝난 뒤에 구매자가 역에서 물건을 받았다고 확인했습니다 감사합니다", false},
		{"wildcard/miss", "pay*", line.String, message, false},
		{"wildcard/hit", "hand*", line.String, message, true},
		{"list of 20", "IN [a1 a2 a3 a4 a5 a6 a7 a8 a9 b1 b2 b3 b4 b5 b6 b7 b8 b9 c1 c2]", line.String,
			message, false},
		{"number/compared", ">=500", line.Number, "12.873", false},
		{"number/message", ">=500", line.String, message, false},
		{"number/word", "200", line.Number, "201", false},
		{"exact", `="captured"`, line.String, message, false},
	} {
		b.Run(c.name, func(b *testing.B) {
			q, err := Parse(c.query)
			testcheck.NoError(b, err)
			b.ReportAllocs()
			plain := []byte(c.plain)
			for b.Loop() {
				if q.Root.Leaf.Match(c.kind, plain) != c.want {
					b.Fatalf("Match() = %v, want %v", !c.want, c.want)
				}
			}
		})
	}
}
