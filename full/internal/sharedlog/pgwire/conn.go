package pgwire

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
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

	// prepared has the names of the statements that were prepared, by their SQL and parameter types.
	// If it is nil, the connection prepares nothing.
	prepared map[string]string
}

func newConn(address string, socket net.Conn) *conn {
	c := &conn{address: address, socket: socket, remaining: maxResponseBytes}
	c.reader = bufio.NewReaderSize(c, 32<<10)
	c.prepared = map[string]string{}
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
		request = c.appendStatement(request, s)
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
	if r.failure != nil {
		clear(c.prepared) // the server has skipped all messages after the error, including any Parse
	}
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
	case kind == '1', kind == '2', kind == '3': // ParseComplete, BindComplete, CloseComplete
	case kind == 'N', kind == 'S', kind == 'A': // notice, parameter status or notification
	default:
		return errProtocol
	}
	return nil
}

// appendStatement appends the messages that run a statement; see "Message Formats" in PostgreSQL's
// manual. Each name ends with a zero byte, and the portal's name is empty. Parameters and results are
// in binary format.
func (c *conn) appendStatement(request []byte, s Statement) []byte {
	// Two int16 values: one format code follows, and it is 1 (binary).
	const binaryFormat = "\x00\x01\x00\x01"
	definition := binary.BigEndian.AppendUint16([]byte(s.SQL+"\x00"), uint16(len(s.Args)))
	values := binary.BigEndian.AppendUint16([]byte(binaryFormat), uint16(len(s.Args)))
	for _, arg := range s.Args {
		oid, value := encodeValue(arg)
		definition = binary.BigEndian.AppendUint32(definition, oid)
		values = binary.BigEndian.AppendUint32(values, uint32(len(value)))
		values = append(values, value...)
	}
	name, isPrepared := c.prepared[string(definition)]
	if !isPrepared {
		if s.prepare && c.prepared != nil {
			// A pooler shares sessions between clients, so a name must mean the same to all of them.
			// The session may already have the name. Closing an unknown name is not an error.
			name = fmt.Sprintf("dongne_%.16x", sha256.Sum256(definition))
			c.prepared[string(definition)] = name
			request = appendMessage(request, 'C', []byte("S"+name+"\x00")) // Close
		}
		request = appendMessage(request, 'P', append([]byte(name+"\x00"), definition...)) // Parse
	}
	bind := slices.Concat([]byte("\x00"+name+"\x00"), values, []byte(binaryFormat))
	request = appendMessage(request, 'B', bind)
	return appendMessage(request, 'E', make([]byte, 5)) // Execute, without a row limit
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
