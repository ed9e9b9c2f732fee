package pgwire

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/testutil/testcert"
	"dongne/full/internal/testutil/testcheck"
)

func message(kind byte, body string) string { return string(appendMessage(nil, kind, []byte(body))) }

func authRequest(code byte, data string) string {
	return message('R', "\x00\x00\x00"+string(code)+data)
}

// These are messages from the server: CommandComplete, ReadyForQuery outside a transaction,
// ErrorResponse and NoticeResponse. In the last two, each field starts with a letter: S for the
// severity, C for the code, M for the message and D for the detail.
var (
	completed = message('C', "SELECT 1\x00")
	ready     = message('Z', "I")
	failed    = message('E', "SERROR\x00C53100\x00Mdisk full\x00Dsecret row\x00\x00")
	warning   = message('N', "SWARNING\x00C01000\x00Mcanceling wait\x00\x00")
)

// scriptedConn returns a connection whose server ignores all requests and sends a script. The server
// then closes the connection, unless the script is empty.
func scriptedConn(t *testing.T, script string) *conn {
	requests, server := net.Pipe()
	t.Cleanup(func() { requests.Close() })
	go io.Copy(io.Discard, server)
	c := newConn("db", requests)
	c.timeout = time.Hour
	if script != "" {
		c.reader.Reset(strings.NewReader(script))
	}
	return c
}

func TestExchange(t *testing.T) { synctest.Test(t, testExchange) }

func testExchange(t *testing.T) {
	// row returns a complete response with one DataRow. Its body has a 16-bit column count, and
	// then a 32-bit length and the data for each column. The length -1 means NULL.
	row := func(body string) string { return message('D', body) + completed + ready }
	parameterStatus := message('S', "a\x00b\x00")
	readyInTransaction := message('Z', "T")
	oversized := strings.Repeat(message('N', strings.Repeat("x", 1<<20)), 32)
	const invalid = "invalid response"
	for name, test := range map[string]struct {
		script  string // the server's response
		want    string // a part of the error, or "" for success
		inDoubt bool   // the error must wrap ErrInDoubt, and the connection must be broken
	}{
		"committed":           {script: warning + parameterStatus + row("\x00\x01\xff\xff\xff\xff")},
		"rolled back":         {script: failed + ready, want: "disk full (SQLSTATE 53100)"},
		"commit rolled back":  {script: completed + failed + ready, want: "disk full"},
		"fatal error":         {script: completed + failed, want: "disk full", inDoubt: true},
		"commit not reported": {script: completed, want: "connection lost", inDoubt: true},
		"commit warning":      {script: completed + warning + ready, want: "canceling wait", inDoubt: true},
		"cut message":         {script: completed[:7], want: "connection lost", inDoubt: true},
		"missing result":      {script: ready, want: invalid, inDoubt: true},
		"extra result":        {script: completed + completed + ready, want: invalid, inDoubt: true},
		"open transaction":    {script: completed + readyInTransaction, want: invalid, inDoubt: true},
		"unknown message":     {script: message('G', ""), want: invalid, inDoubt: true},
		"short length":        {script: "D\x00\x00\x00\x03", want: invalid, inDoubt: true},
		"negative length":     {script: "D\xff\xff\xff\xff", want: invalid, inDoubt: true},
		"HTTP":                {script: "HTTP/1.1 400 Bad Request", want: invalid, inDoubt: true},
		"endless notices":     {script: oversized, want: invalid, inDoubt: true},
		"empty row":           {script: row(""), want: invalid, inDoubt: true},
		"missing column":      {script: row("\x00\x02\x00\x00\x00\x00"), want: invalid, inDoubt: true},
		"long column":         {script: row("\x00\x01\x00\x00\x00\x02x"), want: invalid, inDoubt: true},
		"negative column":     {script: row("\x00\x01\xff\xff\xff\xfe"), want: invalid, inDoubt: true},
	} {
		c := scriptedConn(t, test.script)
		_, err := c.exchange(t.Context(), []Statement{SQL("SELECT $1", "x")})
		text := ""
		if err != nil {
			text = err.Error()
		}
		matches := strings.Contains(text, test.want) && (err == nil) == (test.want == "")
		leaksDetail := strings.Contains(text, "secret")
		if !matches || leaksDetail {
			t.Errorf("%s: exchange() = %v, want %q", name, err, test.want)
		}
		if errors.Is(err, ErrInDoubt) != test.inDoubt || c.broken != test.inDoubt {
			t.Errorf("%s: exchange() = %v with a broken connection: %v; want in doubt and broken: %v",
				name, err, c.broken, test.inDoubt)
		}
	}
}

func TestSilentServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		// With a short context timeout, the context ends the wait. With a long one, the
		// connection's own timeout does.
		for limit, want := range map[time.Duration]error{
			time.Second: context.DeadlineExceeded,
			time.Minute: os.ErrDeadlineExceeded,
		} {
			ctx, cancel := context.WithTimeout(t.Context(), limit)
			_, err := scriptedConn(t, "").exchange(ctx, preamble)
			cancel()
			if !errors.Is(err, want) || !errors.Is(err, ErrInDoubt) {
				t.Errorf("with a limit of %v, exchange() = %v, want %v", limit, err, want)
			}
		}
	})
}

// A connection pooler can reassign an open connection to a standby. Run must then fail and close
// the connection.
func TestServerBecomesStandby(t *testing.T) { synctest.Test(t, testServerBecomesStandby) }

func testServerBecomesStandby(t *testing.T) {
	// This row of the preamble has one column with the value true, for pg_is_in_recovery().
	inRecovery := message('D', "\x00\x01\x00\x00\x00\x01\x01")
	p := NewPool(&Config{})
	p.release(scriptedConn(t, completed+inRecovery+completed+completed+ready))
	if _, err := p.Run(t.Context(), SQL("SELECT")); !errors.Is(err, errStandby) || len(p.idle) > 0 {
		t.Errorf("Run() = %v with %d idle connections, want %v and none", err, len(p.idle), errStandby)
	}
}

// A transaction whose prepared statement is missing is repeated only after a confirmed rollback.
func TestMissingStatementWithoutRollback(t *testing.T) {
	synctest.Test(t, testMissingStatementWithoutRollback)
}

func testMissingStatementWithoutRollback(t *testing.T) {
	missing := message('E', "C"+unknownStatement+"\x00\x00")
	success := strings.Repeat(completed, len(preamble)+1) + ready
	for status, want := range map[string]error{"I": nil, "E": ErrInDoubt} {
		p := NewPool(&Config{})
		p.release(scriptedConn(t, missing+message('Z', status)+success))
		if _, err := p.Run(t.Context(), Prepared("SELECT")); !errors.Is(err, want) {
			t.Errorf("with the transaction status %s, Run() = %v, want %v", status, err, want)
		}
	}
}

func TestLogInRejects(t *testing.T) {
	offer, ok := authRequest(authSASL, scram+"\x00\x00"), authRequest(authOK, "")
	// Each case has the URL's parameters, the messages that the server sends, and a part of the
	// expected error.
	for name, test := range map[string]struct{ parameters, script, want string }{
		"no authentication":    {"", ready, "invalid response"},
		"short request":        {"", message('R', "\x00"), "invalid response"},
		"SCRAM skipped":        {"", offer + ok + ready, "did not follow SCRAM"},
		"SCRAM abandoned":      {"", offer + authRequest(authMD5, "salt"), "did not follow SCRAM"},
		"SCRAM not started":    {"", authRequest(authSASLFinal, "v="), "did not follow SCRAM"},
		"another nonce":        {"", offer + authRequest(authSASLContinue, "r=x,s=AA==,i=1"), "invalid response"},
		"another mechanism":    {"", authRequest(authSASL, "OAUTHBEARER\x00\x00"), "does not offer"},
		"Kerberos":             {"", authRequest(7, ""), "method 7 is not supported"},
		"clear text":           {"", authRequest(authCleartext, ""), "in clear text"},
		"no password":          {"password=", offer, "the URL has none"},
		"no binding":           {"channel_binding=require", offer, "channel_binding is require"},
		"no binding for trust": {"channel_binding=require", ok + ready, "channel_binding is require"},
		"no binding for MD5": {"channel_binding=require", authRequest(authMD5, "salt"),
			"channel_binding is require"},
	} {
		config, err := ParseURL("postgres://me:hush@db?"+test.parameters, nil)
		if err == nil {
			err = scriptedConn(t, test.script).logIn(&authenticator{config: config})
		}
		if err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: logIn() = %v, want %q", name, err, test.want)
		}
	}
}

func TestNegativeSerialNumberIsRejection(t *testing.T) {
	files := testcert.New(t)
	pair, err := tls.LoadX509KeyPair(files.ServerCert, files.ServerKey)
	testcheck.NoError(t, err)
	const versionAndSerial = "\xa0\x03\x02\x01\x02\x02\x01" // in DER; the serial number's only byte follows
	der := pair.Certificate[0]
	der[bytes.Index(der, []byte(versionAndSerial))+len(versionAndSerial)] |= 0x80 // the sign bit

	listener, err := net.Listen("tcp", "127.0.0.1:0")
	testcheck.NoError(t, err)
	defer listener.Close()
	go func() {
		socket, err := listener.Accept()
		if err != nil {
			return
		}
		defer socket.Close()
		io.ReadFull(socket, make([]byte, len(sslRequest)))
		io.WriteString(socket, "S")
		tls.Server(socket, &tls.Config{Certificates: []tls.Certificate{pair}}).Handshake()
	}()

	url := "postgres://me@" + listener.Addr().String() + "?connect_timeout=600"
	config, err := ParseURL(url, map[string]string{"HOME": t.TempDir()})
	testcheck.NoError(t, err)
	_, err = NewPool(config).Run(t.Context())
	if !errors.Is(err, ErrRejected) || !strings.Contains(err.Error(), "negative serial number") {
		t.Errorf("Run: %v, want a rejection because of the serial number", err)
	}
}

func TestSCRAMChecksServer(t *testing.T) {
	wrongSignature := "v=" + base64.StdEncoding.EncodeToString(make([]byte, 32))
	// Each key is the end of the server's first SCRAM message: the salt (s) and the iteration count
	// (i). Each value is a part of the expected error.
	for serverFirst, want := range map[string]string{
		"s=AA==,i=2":                    "signature is wrong",
		"s=AA==,i=0":                    "invalid response",
		"s=?,i=2":                       "invalid response",
		"s=AA==,i=1000001":              "the limit is 1000000",
		"s=AA==,i=99999999999999999999": "the limit is 1000000",
	} {
		a := &authenticator{config: &Config{password: "hush"}}
		_, err := a.respond(authSASL, []byte(scram))
		if err == nil {
			_, err = a.respond(authSASLContinue, []byte("r="+a.nonce+"x,"+serverFirst))
		}
		if err == nil {
			_, err = a.respond(authSASLFinal, []byte(wrongSignature))
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", serverFirst, err, want)
		}
	}
}
