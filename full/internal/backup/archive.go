package backup

import (
	"bufio"
	"crypto/aes"
	"crypto/cipher"
	"crypto/ecdh"
	"crypto/hpke"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"io"
	"strings"
)

const (
	magic            = "dongneBK"
	version          = 1
	fixedHeaderBytes = 18 // the part of the header before the key
	keyBytes         = 32
	// An encrypted data key is longer than a plain one, because HPKE adds a 32-byte encapsulated
	// key and a 16-byte authentication tag.
	encryptedKeyBytes = 32 + keyBytes + 16
	idBytes           = 8
	chunkBytes        = 64 << 10 // the amount of plaintext in one chunk
	chunkHeaderBytes  = 20
	lastChunkFlag     = 1 << 31 // the highest bit of a chunk's length field
	hpkeInfo          = "dongne backup"
)

// Byte 9 of the header specifies whether the data key is encrypted.
const (
	plainKey     = 0
	encryptedKey = 1
)

// errDamaged means that an archive has changed since it was written.
var errDamaged = errors.New("the backup is damaged")

// An archiveWriter encrypts a stream into an archive.
type archiveWriter struct {
	out         io.Writer
	archiveHash hash.Hash // the SHA-256 of everything written to out
	bytes       int64     // written to out so far
	chunks      chunkCipher
	// buffer holds up to one chunk of plaintext. A full chunk stays here until more data arrives
	// or Close is called, because the last chunk must be marked as such.
	buffer []byte
}

// A chunkCipher encrypts or decrypts the chunks of one archive, in order.
type chunkCipher struct {
	aead       cipher.AEAD
	headerHash [sha256.Size]byte
	id         [idBytes]byte
	nextChunk  uint64
}

func newChunkCipher(header, key []byte) (c chunkCipher, err error) {
	block, err := aes.NewCipher(key)
	if err != nil {
		return c, err
	}
	c.aead, err = cipher.NewGCM(block)
	c.headerHash = sha256.Sum256(header)
	c.id = [idBytes]byte(header[10:]) // the archive ID is at offset 10 of the header
	return c, err
}

// nonce returns the nonce of the next chunk. Each key is used for only one archive, so no nonce
// repeats.
func (c *chunkCipher) nonce() []byte {
	return binary.LittleEndian.AppendUint64(make([]byte, 4, 12), c.nextChunk)
}

// appendHeader appends the header of the next chunk to b.
func (c *chunkCipher) appendHeader(b []byte, length uint32) []byte {
	b = binary.LittleEndian.AppendUint64(append(b, c.id[:]...), c.nextChunk)
	return binary.LittleEndian.AppendUint32(b, length)
}

// newArchiveWriter writes the header of a new archive, and returns a writer for its content. If a
// public key is given, the archive's data key is encrypted with that key.
func newArchiveWriter(w io.Writer, public hpke.PublicKey) (*archiveWriter, error) {
	header, key := append([]byte(magic), version, plainKey), make([]byte, keyBytes)
	var id [idBytes]byte
	rand.Read(id[:]) // crypto/rand.Read never fails
	rand.Read(key)
	header = append(header, id[:]...)
	if public == nil {
		header = append(header, key...)
	} else {
		sealed, err := hpke.Seal(public, hpke.HKDFSHA256(), hpke.AES256GCM(), []byte(hpkeInfo), key)
		if err != nil {
			return nil, err
		}
		header[9] = encryptedKey
		header = append(header, sealed...)
	}
	chunks, err := newChunkCipher(header, key)
	if err != nil {
		return nil, err
	}
	s := &archiveWriter{archiveHash: sha256.New(), bytes: int64(len(header)), chunks: chunks}
	s.out = io.MultiWriter(w, s.archiveHash)
	_, err = s.out.Write(header)
	return s, err
}

func (s *archiveWriter) Write(p []byte) (n int, err error) {
	for n < len(p) {
		if len(s.buffer) == chunkBytes {
			if err := s.writeChunk(0); err != nil {
				return n, err
			}
		}
		count := min(len(p)-n, chunkBytes-len(s.buffer))
		s.buffer = append(s.buffer, p[n:n+count]...)
		n += count
	}
	return n, nil
}

// writeChunk encrypts and writes the buffer. flags is lastChunkFlag or 0.
func (s *archiveWriter) writeChunk(flags uint32) error {
	length := uint32(len(s.buffer) + s.chunks.aead.Overhead())
	head := s.chunks.appendHeader(nil, length|flags)
	additionalData := append(s.chunks.headerHash[:], head...)
	chunk := s.chunks.aead.Seal(head, s.chunks.nonce(), s.buffer, additionalData)
	s.chunks.nextChunk++
	s.bytes += int64(len(chunk))
	s.buffer = s.buffer[:0]
	_, err := s.out.Write(chunk)
	return err
}

// Close writes the last chunk. It does not close the underlying writer.
func (s *archiveWriter) Close() error { return s.writeChunk(lastChunkFlag) }

// Hash returns the archive's SHA-256 in hex. Call it after Close.
func (s *archiveWriter) Hash() string { return fmt.Sprintf("%x", s.archiveHash.Sum(nil)) }

// An archiveReader decrypts an archive. It returns only authenticated data, and io.EOF only after
// the last chunk.
type archiveReader struct {
	in            *bufio.Reader
	archiveHash   hash.Hash
	chunks        chunkCipher
	unread        []byte // plaintext of the current chunk
	lastChunkRead bool
	buffer        []byte
}

// newArchiveReader reads the header of an archive. It calls loadPrivateKey only if the data key is
// encrypted.
func newArchiveReader(r io.Reader, loadPrivateKey func() (hpke.PrivateKey, error)) (*archiveReader, error) {
	o := &archiveReader{in: bufio.NewReaderSize(r, 2*chunkBytes), archiveHash: sha256.New()}
	header := make([]byte, fixedHeaderBytes, fixedHeaderBytes+encryptedKeyBytes)
	if err := o.readFull(header, "in its header"); err != nil {
		return nil, err
	}
	// The header starts with 8 bytes of magic, the version byte, and the byte that specifies
	// whether the data key is encrypted.
	switch {
	case string(header[:8]) != magic:
		return nil, errors.New("the file is not a dongne backup")
	case header[8] != version:
		return nil, fmt.Errorf("the backup has format version %d, but this program supports only version %d",
			header[8], version)
	case header[9] != plainKey && header[9] != encryptedKey:
		return nil, fmt.Errorf("%w: invalid key information in its header", errDamaged)
	}
	key := header[fixedHeaderBytes : fixedHeaderBytes+keyBytes]
	if header[9] == encryptedKey {
		key = header[fixedHeaderBytes : fixedHeaderBytes+encryptedKeyBytes]
	}
	if err := o.readFull(key, "in its header"); err != nil {
		return nil, err
	}
	header = header[:fixedHeaderBytes+len(key)]
	if header[9] == encryptedKey {
		privateKey, err := loadPrivateKey()
		if err != nil {
			return nil, err
		}
		key, err = hpke.Open(privateKey, hpke.HKDFSHA256(), hpke.AES256GCM(), []byte(hpkeInfo), key)
		if err != nil {
			return nil, errors.New("cannot decrypt the backup: the key is wrong, or the header is damaged")
		}
	}
	var err error
	o.chunks, err = newChunkCipher(header, key)
	return o, err
}

// readFull fills p. If the archive is truncated, the error message ends with position, which is a
// phrase such as "in its header".
func (o *archiveReader) readFull(p []byte, position string) error {
	n, err := io.ReadFull(o.in, p)
	o.archiveHash.Write(p[:n])
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		err = fmt.Errorf("%w: it is truncated %s", errDamaged, position)
	}
	return err
}

func (o *archiveReader) Read(p []byte) (int, error) {
	for len(o.unread) == 0 {
		if o.lastChunkRead {
			return 0, io.EOF
		}
		if err := o.readChunk(); err != nil {
			return 0, err
		}
	}
	n := copy(p, o.unread)
	o.unread = o.unread[n:]
	return n, nil
}

// readChunk reads, verifies and decrypts the next chunk.
func (o *archiveReader) readChunk() error {
	c, head := &o.chunks, make([]byte, chunkHeaderBytes)
	if err := o.readFull(head, fmt.Sprintf("before chunk %d", c.nextChunk)); err != nil {
		return err
	}
	// A chunk's header is the archive ID (8 bytes), the chunk number (8) and the length (4).
	number, length := binary.LittleEndian.Uint64(head[8:]), binary.LittleEndian.Uint32(head[16:])
	size := int(length &^ lastChunkFlag)
	switch {
	case [idBytes]byte(head) != c.id:
		return fmt.Errorf("%w: chunk %d is corrupt or belongs to another backup", errDamaged, c.nextChunk)
	case number != c.nextChunk:
		return fmt.Errorf("%w: expected chunk %d, but found chunk %d", errDamaged, c.nextChunk, number)
	case size < c.aead.Overhead() || size > chunkBytes+c.aead.Overhead():
		return fmt.Errorf("%w: chunk %d has an invalid length", errDamaged, c.nextChunk)
	}
	if cap(o.buffer) < size {
		o.buffer = make([]byte, chunkBytes+c.aead.Overhead())
	}
	ciphertext := o.buffer[:size]
	if err := o.readFull(ciphertext, fmt.Sprintf("in chunk %d", c.nextChunk)); err != nil {
		return err
	}
	additionalData := append(c.headerHash[:], head...)
	var err error
	o.unread, err = c.aead.Open(ciphertext[:0], c.nonce(), ciphertext, additionalData)
	if err != nil {
		return fmt.Errorf("%w: chunk %d or the header is corrupt", errDamaged, c.nextChunk)
	}
	c.nextChunk++
	o.lastChunkRead = length&lastChunkFlag != 0
	if !o.lastChunkRead {
		return nil
	}
	if _, err := o.in.ReadByte(); err == nil {
		return fmt.Errorf("%w: unexpected data after the last chunk", errDamaged)
	} else if !errors.Is(err, io.EOF) {
		return err
	}
	return nil
}

// Hash returns the archive's SHA-256 in hex. Call it after reading to the end.
func (o *archiveReader) Hash() string { return fmt.Sprintf("%x", o.archiveHash.Sum(nil)) }

// checkHash fails unless the archive has the expected SHA-256, or expected is "". Call it after
// reading to the end.
func (o *archiveReader) checkHash(expected string) error {
	if expected != "" && !strings.EqualFold(expected, o.Hash()) {
		return fmt.Errorf("this is not the expected backup: its hash is %s", o.Hash())
	}
	return nil
}

// kem returns the key encapsulation mechanism of backup keys.
func kem() hpke.KEM { return hpke.DHKEM(ecdh.X25519()) }
