package loki

import (
	"bufio"
	"crypto/sha1"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"dongne/full/internal/serve"
)

const (
	maxFrameBytes = 64 << 10 // for a frame from the client
	writeTimeout  = 10 * time.Second
)

// These are the opcodes of RFC 6455, section 5.2.
const (
	frameText  = 1
	frameClose = 8
	framePing  = 9
	framePong  = 10
)

// These are the status codes of RFC 6455, section 7.4.1.
const (
	closeNormal = 1000
	closeError  = 1011
)

var errInvalidFrame = errors.New("invalid WebSocket frame from the client")

// socket is the server's end of a WebSocket (RFC 6455). It sends text messages, and ignores all of
// the client's frames except ping and close.
type socket struct {
	conn    net.Conn
	reader  *bufio.Reader
	writeMu sync.Mutex
}

// upgrade turns a request into a WebSocket. It rejects requests from web pages of other origins,
// because browsers let such pages open WebSockets with the user's credentials.
func upgrade(w http.ResponseWriter, r *http.Request) (*socket, error) {
	// serve.CrossOrigin allows every GET, so check the request as if it were a POST.
	asPost := *r
	asPost.Method = http.MethodPost
	if err := serve.CrossOrigin(&asPost); err != nil {
		return nil, err
	}
	key := r.Header.Get("Sec-WebSocket-Key")
	if !strings.EqualFold(r.Header.Get("Upgrade"), "websocket") ||
		r.Header.Get("Sec-WebSocket-Version") != "13" || key == "" {
		return nil, serve.Problem(http.StatusBadRequest, "websocket-wanted",
			"this route requires a WebSocket upgrade, version 13")
	}
	conn, buffered, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return nil, err
	}
	// The suffix is the fixed GUID of RFC 6455, section 1.3.
	sum := sha1.Sum([]byte(key + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"))
	s := &socket{conn: conn, reader: buffered.Reader}
	err = s.write([]byte("HTTP/1.1 101 Switching Protocols\r\n" +
		"Upgrade: websocket\r\nConnection: Upgrade\r\n" +
		"Sec-WebSocket-Accept: " + base64.StdEncoding.EncodeToString(sum[:]) + "\r\n\r\n"))
	if err != nil {
		conn.Close()
	}
	return s, err
}

func (s *socket) write(data []byte) error {
	s.writeMu.Lock()
	defer s.writeMu.Unlock()
	s.conn.SetWriteDeadline(time.Now().Add(writeTimeout)) // If this fails, so does Write.
	_, err := s.conn.Write(data)
	return err
}

// writeFrame sends a message in a single frame.
func (s *socket) writeFrame(opcode byte, payload []byte) error {
	// The first byte has the FIN bit and the opcode. A length of 126 or 127 means that the real
	// length follows in 2 or 8 bytes.
	frame := []byte{1<<7 | opcode}
	switch n := len(payload); {
	case n < 126:
		frame = append(frame, byte(n))
	case n < 1<<16:
		frame = binary.BigEndian.AppendUint16(append(frame, 126), uint16(n))
	default:
		frame = binary.BigEndian.AppendUint64(append(frame, 127), uint64(n))
	}
	return s.write(append(frame, payload...))
}

// close tries to send a close frame, and closes the connection.
func (s *socket) close(status uint16, reason string) {
	const maxReasonBytes = 123 // A control frame has at most 125 bytes, and the status takes 2.
	reason = strings.ToValidUTF8(reason[:min(len(reason), maxReasonBytes)], "")
	s.writeFrame(frameClose, append(binary.BigEndian.AppendUint16(nil, status), reason...))
	s.conn.Close()
}

// readLoop responds to pings until the client closes the socket or the connection fails.
func (s *socket) readLoop() error {
	for {
		opcode, payload, err := s.readFrame()
		if err == nil && opcode == framePing {
			err = s.writeFrame(framePong, payload)
		}
		if err != nil || opcode == frameClose {
			return err
		}
	}
}

// readFrame reads and unmasks a frame. It fails if the client did not mask the frame, or if the
// frame is too long.
func (s *socket) readFrame() (opcode byte, payload []byte, err error) {
	var header [2]byte
	if _, err := io.ReadFull(s.reader, header[:]); err != nil {
		return 0, nil, err
	}
	// The second byte has the mask bit and a 7-bit length. A length of 126 or 127 means that the
	// real length follows in 2 or 8 bytes.
	masked, length := header[1]>>7 == 1, uint64(header[1]&127)
	switch length {
	case 126:
		var short uint16
		err = binary.Read(s.reader, binary.BigEndian, &short)
		length = uint64(short)
	case 127:
		err = binary.Read(s.reader, binary.BigEndian, &length)
	}
	if err != nil {
		return 0, nil, err
	}
	if !masked || length > maxFrameBytes {
		return 0, nil, errInvalidFrame
	}
	data := make([]byte, 4+length)
	_, err = io.ReadFull(s.reader, data)
	mask, payload := data[:4], data[4:]
	for i := range payload {
		payload[i] ^= mask[i%4]
	}
	// The opcode is in the low four bits of the first byte.
	return header[0] & 15, payload, err
}
