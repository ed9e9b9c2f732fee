package line

import (
	"encoding/binary"
	"hash/fnv"
	"testing"
	"unicode"
)

// Splits store these hashes. The expected digest is that of release 0.6.0, built with Go 1.26.
func TestWordHashesOfEveryCharacter(t *testing.T) {
	digest := fnv.New64a()
	for r := range rune(unicode.MaxRune + 1) {
		text := []byte(string([]rune{'a', r, 'b'}))
		for start, end := NextWord(text, 0); start < len(text); start, end = NextWord(text, end) {
			digest.Write(binary.LittleEndian.AppendUint32(nil, Hash(text[start:end])))
		}
	}
	if got, want := digest.Sum64(), uint64(0xcb5fb5694325433e); got != want {
		t.Errorf("digest = %#x, want %#x", got, want)
	}
}
