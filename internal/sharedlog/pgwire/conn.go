package pgwire

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"time"
)

const (
	maxResponseBytes  = 32 << 20        // all messages in response to one login or transaction
	silenceTimeout    = 3 * time.Second // for the server's next bytes, plus the time to send the request
	minBytesPerSecond = 256 << 10       // the slowest network that a request allows for
)

// The OIDs of types, from the catalog pg_type.
const (
	byteaOID  = 17
	bigintOID = 20
	textOID   = 25
)

var errProtocol = errors.New("invalid response; check that this is a PostgreSQL server")

// An Error is an error that the server reported; see "Error and Notice Message Fields" in
// PostgreSQL's manual.
type Error struct {
	Code    string // the SQLSTATE; see the appendix "PostgreSQL Error Codes"
	Message string
}

// Error returns the message and the code.
func (e *Error) Error() string { return fmt.Sprintf("%s (SQLSTATE %s)", e.Message, e.Code) }

// CodeOf returns the SQLSTATE of the *Error that err wraps, or "".
func CodeOf(err error) string {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Code
	}
	return ""
}

// parseError decodes an ErrorResponse or a NoticeResponse. Each field starts with a letter that
// gives its type: C for the code and M for the message. parseError ignores the detail field,
// because that can quote stored data.
func parseError(body []byte) *Error {
	e := &Error{}
	for field := range bytes.SplitSeq(body, []byte{0}) {
		if text, ok := bytes.CutPrefix(field, []byte("C")); ok {
			e.Code = string(text)
		}
		if text, ok := bytes.CutPrefix(field, []byte("M")); ok {
			e.Message = string(text)
		}
	}
	return e
}

// Rows are the result of a statement.
type Rows []Row

// First returns the first row, or nil.
func (r Rows) First() Row {
	if len(r) == 0 {
		return nil
	}
	return r[0]
}

// A Row has the binary value of each column. Its methods return the zero value for NULL, and for a
// column that is missing or has the wrong size.
type Row [][]byte

// Bytes returns a column of the type bytea or text.
func (r Row) Bytes(column int) []byte {
	if column >= len(r) {
		return nil
	}
	return r[column]
}

// Int returns a column of the type bigint.
func (r Row) Int(column int) int64 {
	if len(r.Bytes(column)) != 8 {
		return 0
	}
	return int64(binary.BigEndian.Uint64(r[column]))
}

// Bool returns a column of the type boolean.
func (r Row) Bool(column int) bool { return string(r.Bytes(column)) == "\x01" }

// parseRow decodes a DataRow. The values share memory with body.
func parseRow(body []byte) (Row, error) {
	if len(body) < 2 {
		return nil, errProtocol
	}
	var row Row
	rest := body[2:]
	for range binary.BigEndian.Uint16(body) {
		if len(rest) < 4 {
			return nil, errProtocol
		}
		size := int(int32(binary.BigEndian.Uint32(rest)))
		rest = rest[4:]
		switch {
		case size == -1:
			row = append(row, nil)
		case size < 0 || size > len(rest):
			return nil, errProtocol
		default:
			row = append(row, rest[:size:size])
			rest = rest[size:]
		}
	}
	return row, nil
}

// conn is a connection, which one goroutine uses at a time.
type conn struct {
	address   string
	socket    net.Conn // with TLS, if that is used
	reader    *bufio.Reader
	timeout   time.Duration // of each read from the socket
	remaining int           // how many more bytes the current response may have
	broken    bool          // the connection must not be used again
}

func newConn(address string, socket net.Conn) *conn {
	c := &conn{address: address, socket: socket, remaining: maxResponseBytes}
	c.reader = bufio.NewReaderSize(c, 32<<10)
	return c
}

// Read reads from the socket, with a timeout.
func (c *conn) Read(p []byte) (int, error) {
	c.socket.SetReadDeadline(time.Now().Add(c.timeout)) // if this fails, so does the read
	return c.socket.Read(p)
}

func (c *conn) send(messages []byte) error {
	c.socket.SetWriteDeadline(time.Now().Add(c.timeout)) // if this fails, so does the write
	_, err := c.socket.Write(messages)
	return err
}

// receive returns the type and the body of the next message. A message consists of a type byte, a
// 32-bit length that counts itself, and the body; see "Messaging Overview" in PostgreSQL's manual.
func (c *conn) receive() (kind byte, body []byte, err error) {
	var header [5]byte
	if _, err := io.ReadFull(c.reader, header[:]); err != nil {
		return 0, nil, fmt.Errorf("connection lost: %w", err)
	}
	size := int(int32(binary.BigEndian.Uint32(header[1:])))
	if size < 4 || size > c.remaining {
		return 0, nil, errProtocol
	}
	c.remaining -= size
	body = make([]byte, size-4)
	if _, err := io.ReadFull(c.reader, body); err != nil {
		return 0, nil, fmt.Errorf("connection lost: %w", err)
	}
	return header[0], body, nil
}

// close closes the connection. It does not cancel a running statement. If a commit is waiting for a
// synchronous standby, canceling it would make the transaction visible before it is replicated.
func (c *conn) close() {
	if !c.broken {
		c.send(appendMessage(nil, 'X', nil)) // Terminate, so that the server logs no lost connection
	}
	c.socket.Close()
}

// exchange sends the statements followed by a single Sync message, which makes them one
// transaction; see "Extended Query" and "Pipelining" in PostgreSQL's manual. It returns the rows of
// the statements that completed, even if it also returns an error.
func (c *conn) exchange(ctx context.Context, statements []Statement) ([]Rows, error) {
	var request []byte
	for _, s := range statements {
		request = appendStatement(request, s)
	}
	request = appendMessage(request, 'S', nil) // Sync
	c.timeout = silenceTimeout + time.Duration(len(request))*time.Second/minBytesPerSecond
	c.remaining = maxResponseBytes

	stop := context.AfterFunc(ctx, func() { c.socket.Close() })
	var r response
	err := c.send(request)
	for err == nil && !r.complete {
		err = r.read(c, len(statements))
	}
	canceled := !stop()
	c.broken = canceled || err != nil
	switch {
	case err == nil:
		return r.results, r.failure
	case r.failure != nil: // the server gave a reason before it closed the connection
		err = r.failure
	case ctx.Err() != nil:
		err = context.Cause(ctx)
	}
	return r.results, fmt.Errorf("%w: %w", err, ErrInDoubt)
}

// response collects the server's messages about one transaction.
type response struct {
	results  []Rows
	rows     Rows // of the statement in progress
	failure  error
	complete bool // the transaction has committed, or has rolled back if there is a failure
}

// read receives one message of the response. statementCount is the number of statements in the
// transaction.
func (r *response) read(c *conn, statementCount int) error {
	kind, body, err := c.receive()
	if err != nil {
		return err
	}
	committing := len(r.results) == statementCount
	switch {
	case kind == 'D' && !committing: // DataRow
		row, err := parseRow(body)
		if err != nil {
			return err
		}
		r.rows = append(r.rows, row)
	case kind == 'C' && !committing: // CommandComplete
		r.results = append(r.results, r.rows)
		r.rows = nil
	case kind == 'E': // ErrorResponse
		r.failure = parseError(body)
	case kind == 'N' && committing: // NoticeResponse
		// If the wait for a synchronous standby is canceled, the commit succeeds with a warning.
		return fmt.Errorf("warning during commit: %w", parseError(body))
	case kind == 'Z' && string(body) == "I" && (committing || r.failure != nil): // ReadyForQuery
		r.complete = true
	case kind == '1', kind == '2': // ParseComplete, BindComplete
	case kind == 'N', kind == 'S', kind == 'A': // notice, parameter status or notification
	default:
		return errProtocol
	}
	return nil
}

// appendStatement appends the Parse, Bind and Execute messages for a statement; see "Message
// Formats" in PostgreSQL's manual. It uses the unnamed prepared statement and the unnamed portal,
// so each name is just a terminating zero byte. Parameters and results are in binary format.
func appendStatement(request []byte, s Statement) []byte {
	// Two int16 values: one format code follows, and it is 1 (binary).
	const binaryFormat = "\x00\x01\x00\x01"
	parse := []byte("\x00" + s.SQL + "\x00")
	parse = binary.BigEndian.AppendUint16(parse, uint16(len(s.Args)))
	bind := []byte("\x00\x00" + binaryFormat)
	bind = binary.BigEndian.AppendUint16(bind, uint16(len(s.Args)))
	for _, arg := range s.Args {
		oid, value := encodeValue(arg)
		parse = binary.BigEndian.AppendUint32(parse, oid)
		bind = binary.BigEndian.AppendUint32(bind, uint32(len(value)))
		bind = append(bind, value...)
	}
	request = appendMessage(request, 'P', parse)
	request = appendMessage(request, 'B', append(bind, binaryFormat...))
	return appendMessage(request, 'E', make([]byte, 5)) // no name and no row limit
}

func encodeValue(arg any) (oid uint32, value []byte) {
	switch v := arg.(type) {
	case int64:
		return bigintOID, binary.BigEndian.AppendUint64(nil, uint64(v))
	case string:
		return textOID, []byte(v)
	case []byte:
		return byteaOID, v
	}
	panic(fmt.Sprintf("pgwire: unsupported parameter type %T", arg))
}

func appendMessage(request []byte, kind byte, body []byte) []byte {
	request = append(request, kind)
	request = binary.BigEndian.AppendUint32(request, uint32(4+len(body)))
	return append(request, body...)
}
