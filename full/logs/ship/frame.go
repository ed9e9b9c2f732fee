package ship

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
)

var errMessageTooLong = fmt.Errorf("the message exceeds the limit of %d bytes", maxMessageBytes)

// readFrame reads the next syslog message from a TCP stream. A message has a length prefix or ends
// with a line break (RFC 6587, section 3.4). After errMessageTooLong, the next call reads the
// following message.
func readFrame(in *bufio.Reader) (text []byte, err error) {
	length, err := readLengthPrefix(in)
	if err != nil {
		return nil, err
	}
	if length > maxMessageBytes {
		if _, err := in.Discard(length); err != nil {
			return nil, err
		}
		return nil, errMessageTooLong
	}
	if length > 0 {
		text = make([]byte, length)
		n, err := io.ReadFull(in, text)
		return text[:n], err
	}
	// There is no length prefix, so read up to the delimiter. Discard a message that is too long.
	for tooLong := false; ; {
		if _, err := in.Peek(1); err != nil {
			return text, err
		}
		part, _ := in.Peek(in.Buffered())
		end := bytes.IndexAny(part, "\n\x00") + 1 // Python's syslog handler ends messages with a NUL
		if end > 0 {
			part = part[:end]
		}
		tooLong = tooLong || len(text)+len(part) > maxMessageBytes
		if !tooLong {
			text = append(text, part...)
		}
		in.Discard(len(part))
		if end > 0 && tooLong {
			return nil, errMessageTooLong
		}
		if end > 0 {
			return text, nil
		}
	}
}

// readLengthPrefix consumes the length before a message, such as "5 " in "5 <13>a", and returns it.
// If there is no such prefix, it consumes nothing and returns 0. It peeks one byte at a time, so
// that it does not block on bytes that the sender may never send.
func readLengthPrefix(in *bufio.Reader) (length int, err error) {
	for n := 1; n < 12; n++ {
		head, err := in.Peek(n)
		if err != nil {
			if n > 1 {
				err = nil // readFrame returns the buffered digits as a message
			}
			return 0, err
		}
		switch c := head[n-1]; {
		// A length is a decimal number without a leading zero.
		case c >= '0' && c <= '9' && !(n == 1 && c == '0'):
			length = length*10 + int(c-'0')
		case c == ' ' && length > 0:
			// The digits are a length only if the message after them starts with "<".
			head, _ = in.Peek(n + 1)
			if len(head) <= n || head[n] != '<' {
				return 0, nil
			}
			in.Discard(n)
			return length, nil
		default:
			return 0, nil
		}
	}
	return 0, nil
}
