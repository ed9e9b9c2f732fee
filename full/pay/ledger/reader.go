package ledger

// reader decodes commands and details. If the input is truncated or malformed, the reader sets its
// field bad, and all later reads return zero values. The strings that it returns share memory with
// the input, so clone a string before you retain it.
type reader struct {
	text string
	pos  int // the next byte of text to decode
	bad  bool
}

// next consumes and returns the next n bytes. It returns "" if they are not available.
func (r *reader) next(n int) string {
	if r.bad || n > len(r.text)-r.pos {
		r.bad = true
		return ""
	}
	r.pos += n
	return r.text[r.pos-n : r.pos]
}

func (r *reader) byte() byte {
	s := r.next(1)
	if s == "" {
		return 0
	}
	return s[0]
}

func (r *reader) uvarint() uint64 {
	var x uint64
	for shift := 0; shift < 64; shift += 7 {
		c := r.byte()
		x |= uint64(c&0x7f) << shift
		if c < 0x80 {
			return x
		}
	}
	r.bad = true
	return 0
}

// varint reads a zigzag-encoded integer, as written by binary.PutVarint.
func (r *reader) varint() int64 {
	u := r.uvarint()
	return int64(u>>1) ^ -int64(u&1)
}

// string reads a string that is prefixed with its length.
func (r *reader) string() string {
	length := min(r.uvarint(), 1<<30) // must fit in an int
	return r.next(int(length))
}

// legs reads the number of legs, followed by the account and amount of each leg.
func (r *reader) legs() []Leg {
	n := r.uvarint()
	legs := make([]Leg, 0, min(n, MaxLegs))
	for ; n > 0 && !r.bad; n-- {
		account := r.string()
		amount := r.varint()
		legs = append(legs, Leg{account, amount})
	}
	return legs
}
