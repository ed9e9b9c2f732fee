package backup

import (
	"bytes"
	"crypto/hpke"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
)

// writeArchive returns an archive with the given content.
func writeArchive(t *testing.T, public hpke.PublicKey, content []byte) []byte {
	t.Helper()
	var out bytes.Buffer
	s, err := newArchiveWriter(&out, public)
	must(t, err)
	if _, err := s.Write(content); err != nil {
		t.Fatal(err)
	}
	must(t, s.Close())
	return out.Bytes()
}

// readArchive returns the content of an archive, up to the first error.
func readArchive(archive []byte, private hpke.PrivateKey) ([]byte, error) {
	o, err := newArchiveReader(bytes.NewReader(archive), func() (hpke.PrivateKey, error) {
		if private == nil {
			return nil, errors.New("no key")
		}
		return private, nil
	})
	if err != nil {
		return nil, err
	}
	return io.ReadAll(o)
}

func newKey(t *testing.T) hpke.PrivateKey {
	t.Helper()
	key, err := kem().GenerateKey()
	must(t, err)
	return key
}

// Content of any length survives a round trip. An encrypted archive can be read only with its
// private key.
func TestArchiveRoundTrip(t *testing.T) {
	key := newKey(t)
	for _, size := range []int{0, 1, chunkBytes - 1, chunkBytes, chunkBytes + 1, 3 * chunkBytes} {
		content := bytes.Repeat([]byte{7}, size)
		if got, err := readArchive(writeArchive(t, nil, content), nil); err != nil || !bytes.Equal(got, content) {
			t.Errorf("wrote %d bytes, but read %d with error %v; want the same content", size, len(got), err)
		}
		archive := writeArchive(t, key.PublicKey(), content)
		if got, err := readArchive(archive, key); err != nil || !bytes.Equal(got, content) {
			t.Errorf("encrypted %d bytes, but read %d with error %v; want the same content", size, len(got), err)
		}
		for _, other := range []hpke.PrivateKey{nil, newKey(t)} {
			if _, err := readArchive(archive, other); err == nil {
				t.Errorf("an encrypted archive of %d bytes was read with the wrong key %v, want an error", size, other)
			}
		}
	}
}

// An archive is rejected if any byte has changed, if it is truncated anywhere, or if data follows
// its end.
func TestDamagedArchiveIsRejected(t *testing.T) {
	key := newKey(t)
	for _, public := range []hpke.PublicKey{nil, key.PublicKey()} {
		archive := writeArchive(t, public, []byte("some files"))
		for i := range archive {
			for _, bit := range []byte{1, 0x80} {
				changed := bytes.Clone(archive)
				changed[i] ^= bit
				if got, err := readArchive(changed, key); err == nil || len(got) > 0 {
					t.Errorf("with byte %d of %d changed, readArchive = %q, %v; want only an error",
						i, len(archive), got, err)
				}
			}
			if _, err := readArchive(archive[:i], key); !errors.Is(err, errDamaged) {
				t.Errorf("readArchive of the first %d of %d bytes returned %v, want errDamaged",
					i, len(archive), err)
			}
		}
		if _, err := readArchive(append(archive, 0), key); !errors.Is(err, errDamaged) {
			t.Errorf("readArchive with an extra byte returned %v, want errDamaged", err)
		}
	}
}

// If chunks are missing, reordered or from another archive, the error says so.
func TestErrorDescribesMisplacedChunks(t *testing.T) {
	content := bytes.Repeat([]byte{7}, 3*chunkBytes+5)
	splitChunks := func(archive []byte) (parts [][]byte) {
		header := fixedHeaderBytes + keyBytes
		parts = append(parts, archive[:header])
		for rest := archive[header:]; len(rest) > 0; {
			n := min(len(rest), chunkHeaderBytes+chunkBytes+16) // GCM adds a tag of 16 bytes
			parts, rest = append(parts, rest[:n]), rest[n:]
		}
		return parts
	}
	a, b := splitChunks(writeArchive(t, nil, content)), splitChunks(writeArchive(t, nil, content))
	// Each key is a part of the expected error, or "" for an intact archive. Element 0 of a and b
	// is the header, and the others are chunks 0 to 3.
	for want, parts := range map[string][][]byte{
		"": a,
		"chunk 1 is corrupt or belongs to another backup": {a[0], a[1], b[2], a[3], a[4]},
		"chunk 0 is corrupt or belongs to another backup": {b[0], a[1], a[2], a[3], a[4]},
		"expected chunk 1, but found chunk 2":             {a[0], a[1], a[3], a[2], a[4]},
		"expected chunk 2, but found chunk 3":             {a[0], a[1], a[2], a[4]},
		"it is truncated before chunk 3":                  {a[0], a[1], a[2], a[3]},
		"it is truncated in chunk 3":                      {a[0], a[1], a[2], a[3], a[4][:30]},
		"unexpected data after the last chunk":            {a[0], a[1], a[2], a[3], a[4], a[4]},
		"not a dongne backup":                             {a[1]},
		"it is truncated in its header":                   {a[0][:20]},
		fmt.Sprintf("version %d", version+1):              {a[0][:8], {version + 1}, a[0][9:], a[1]},
	} {
		_, err := readArchive(bytes.Join(parts, nil), nil)
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("readArchive returned %v, want %q", err, want)
		}
	}
}
