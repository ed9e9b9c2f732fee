package engine

import (
	"errors"
	"fmt"
	"runtime/debug"
	"strings"
	"testing"
	"testing/fstest"

	"dongne/full/internal/memory"
)

func TestContainerMemory(t *testing.T) {
	// This is only the header of a 16-bit PNG with 6,144 × 6,144 pixels, which needs 396 MiB.
	const header = "\x89PNG\r\n\x1a\n\x00\x00\x00\x0dIHDR\x00\x00\x18\x00\x00\x00\x18\x00\x10\x02" +
		"\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00IDAT"
	debug.FreeOSMemory() // the garbage of other tests would count as available
	for _, tt := range []struct {
		limit, used int64
		want        error
	}{
		{512 << 20, 0, ErrPixels},
		{1 << 30, 1 << 30, ErrMemory},
		{1 << 30, 0, ErrFormat}, // the photo has reached the decoder
		{memory.Unlimited, 0, ErrFormat},
	} {
		e := newEngine(fstest.MapFS{
			"proc/self/cgroup":          {Data: []byte("0::/")},
			"sys/fs/cgroup/memory.max":  {Data: fmt.Append(nil, tt.limit)},
			"sys/fs/cgroup/memory.stat": {Data: fmt.Append(nil, "anon ", tt.used)},
		}, 64<<20)
		_, err := e.JPEG(t.Context(), strings.NewReader(header), Options{Width: 9, Height: 9})
		if !errors.Is(err, tt.want) {
			t.Errorf("JPEG with %d of %d bytes used = %v, want %v", tt.used, tt.limit, err, tt.want)
		}
	}
}
