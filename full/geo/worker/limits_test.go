package worker

import (
	"errors"
	"strings"
	"testing"

	"dongne/full/geo/archive"
	"dongne/full/geo/dataset"
	"dongne/full/internal/memory"
	"dongne/full/internal/testutil/testcheck"
)

func TestDivideMemory(t *testing.T) {
	const mib, unlimited = 1 << 20, memory.Unlimited
	tests := []struct {
		name                        string
		available, used, perProcess int64
		want                        limits // the reserve, the budget and the capacity
	}{
		{"unknown", unlimited, 20 * mib, unlimited, limits{0, unlimited, unlimited}},
		{"container", 500 * mib, 20 * mib, unlimited, limits{50 * mib, 430 * mib, 390 * mib}},
		{"full container", 30 * mib, 90 * mib, unlimited, limits{24 * mib, 0, 90 * mib}},
		{"RLIMIT_DATA", 20000 * mib, 20 * mib, 400 * mib, limits{1024 * mib, 400 * mib, 300 * mib}},
	}
	for _, test := range tests {
		if got := divideMemory(test.available, test.used, test.perProcess); got != test.want {
			t.Errorf("%s: divideMemory = %+v, want %+v", test.name, got, test.want)
		}
	}
}

func TestCheckCapacity(t *testing.T) {
	region := `{"type":"Feature","properties":{"id":"a","name":"A"},` +
		`"geometry":{"type":"Polygon","coordinates":[[[1,1],[2,1],[2,2],[1,1]]]}}`
	d, err := Pool{InProcess: true}.Build(t.Context(), strings.NewReader(region), archive.Options{},
		func(string, float64) {})
	testcheck.NoError(t, err)
	testcheck.NoError(t, checkCapacity(dataset.Encode(d), 24<<20))

	d.Pictures = []dataset.Picture{{Name: "large", SVG: strings.Repeat(" ", 4<<20)}}
	err = checkCapacity(dataset.Encode(d), 24<<20)
	if !errors.Is(err, archive.ErrMemory) || !strings.Contains(err.Error(), "24 MiB are available") {
		t.Errorf("checkCapacity = %v, want ErrMemory with the capacity", err)
	}
}
