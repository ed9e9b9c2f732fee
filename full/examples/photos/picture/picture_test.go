package picture

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
)

// TestRead reads the size of every test image. It then truncates each file at every byte, and flips
// bits in every byte. For such a damaged file, Read must either fail or return a plausible size.
func TestRead(t *testing.T) {
	files, err := filepath.Glob("../engine/testdata/*")
	if err != nil || len(files) < 8 {
		t.Fatalf("the test images are %v, %v; want at least 8", files, err)
	}
	for _, file := range files {
		photo, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		info, err := Read(bytes.NewReader(photo))
		if err != nil || info.Width != 96 || info.Height != 64 || info.Orientation != 1 {
			t.Errorf("Read(%s) = %+v, %v, want 96 × 64 with orientation 1", file, info, err)
		}
		for offset := range photo {
			info, err := Read(bytes.NewReader(photo[:offset]))
			if err == nil && (info.Width != 96 || info.Height != 64) {
				t.Errorf("Read(%s truncated to %d bytes) = %+v, want 96 × 64 or an error", file, offset, info)
			}
			for _, bits := range []byte{0x01, 0x80, 0xff} {
				photo[offset] ^= bits
				if info, err := Read(bytes.NewReader(photo)); err == nil && info.Pixels() < 1 {
					t.Errorf("Read(%s with byte %d changed) = %+v, want at least one pixel or an error", file, offset, info)
				}
				photo[offset] ^= bits
			}
		}
	}
}
