//go:build system

package edge

import (
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/testutil/testwait"
)

// engines are the proxies that must parse requests the same way as the scanner. In their
// configuration, SELF is replaced with the socket to listen on, SERVICE with the upstream's socket,
// and DIR with a temporary directory.
var engines = []struct {
	name, config string
	args         []string // followed by the configuration file
}{
	{"nginx", `
daemon off;
master_process off;
worker_processes 1;
pid DIR/pid;
error_log DIR/log;
events {}
http {
	access_log off;
	client_body_temp_path DIR/body;
	proxy_temp_path DIR/proxy;
	fastcgi_temp_path DIR/fastcgi;
	uwsgi_temp_path DIR/uwsgi;
	scgi_temp_path DIR/scgi;
	server {
		listen unix:SELF;
		location / {
			proxy_pass http://unix:SERVICE;
			proxy_http_version 1.1;
			proxy_set_header Host a; # HTTP/1.0 may have none
		}
	}
}
`, []string{"-p", "DIR", "-c"}},
	{"haproxy", `
defaults
	mode http
	timeout connect 60s
	timeout client 60s
	timeout server 60s
frontend front
	bind unix@SELF
	default_backend back
backend back
	server service unix@SERVICE
`, []string{"-db", "-f"}},
}

// startEngine runs an engine and returns its socket.
func startEngine(t *testing.T, name, config string, args []string, serviceSocket string) string {
	t.Helper()
	program, err := exec.LookPath(name)
	if err != nil {
		t.Fatalf("%v: apt-get install %s", err, name)
	}
	dir := filepath.Dir(serviceSocket)
	engineSocket := filepath.Join(dir, name)
	placeholders := strings.NewReplacer("DIR", dir, "SELF", engineSocket, "SERVICE", serviceSocket)
	file := filepath.Join(dir, name+".conf")
	if err := os.WriteFile(file, []byte(placeholders.Replace(config)), 0o600); err != nil {
		t.Fatal(err)
	}
	args = strings.Fields(placeholders.Replace(strings.Join(args, " ")))
	cmd := exec.Command(program, append(args, file)...)
	var output strings.Builder
	cmd.Stdout, cmd.Stderr = &output, &output
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	exited := make(chan struct{})
	go func() { defer close(exited); cmd.Wait() }()
	t.Cleanup(func() { cmd.Process.Kill(); <-exited })
	testwait.Eventually(t, name+" listens", func() bool {
		select {
		case <-exited:
			t.Fatalf("%s exited: %s", name, output.String())
		default:
		}
		conn, err := net.Dial("unix", engineSocket)
		if err == nil {
			conn.Close()
		}
		return err == nil
	})
	return engineSocket
}

// startEchoService starts a service that echoes each request as JSON, and returns its socket.
func startEchoService(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "edge") // the path of t.TempDir can be too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	path := filepath.Join(dir, "service")
	listener, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		json.NewEncoder(w).Encode(message{r.Method, r.RequestURI, r.Host, string(body)})
	}))
	server.Listener.Close()
	server.Listener = listener
	server.Config.DisableGeneralOptionsHandler = true
	server.Start()
	t.Cleanup(server.Close)
	return path
}

// checkThroughProxy sends the request in stream, followed by lastRequest, to the proxy that listens
// on the given socket. It returns an error unless the echo service receives the wanted message and
// then lastRequest.
func checkThroughProxy(socket, stream string, want message) error {
	conn, err := net.Dial("unix", socket)
	if err != nil {
		return err
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(testwait.Timeout))
	go io.WriteString(conn, stream+lastRequest)
	responses, err := io.ReadAll(conn)
	if err != nil {
		return fmt.Errorf("%q: %w", responses, err)
	}
	wants := []message{want, {Method: "GET", Target: "/after", Host: "a"}}
	if strings.Contains(stream, "HTTP/1.0") {
		wants = wants[:1] // most HTTP/1.0 requests close the connection
	}
	for i, rest := 0, string(responses); i < len(wants); i++ {
		rest = strings.TrimPrefix(rest, "HTTP/1.1 100 Continue\r\n\r\n")
		head, tail, _ := strings.Cut(rest, "\r\n\r\n")
		if !strings.HasPrefix(head, "HTTP/1.1 200") && !strings.HasPrefix(head, "HTTP/1.0 200") {
			return fmt.Errorf("request %d: %q", i, head)
		}
		// The body is the echoed message as JSON. Skip to its opening brace, because the proxy
		// might have put a chunk size before it.
		var got message
		in := json.NewDecoder(strings.NewReader(tail[strings.Index(tail, "{"):]))
		if err := in.Decode(&got); err != nil {
			return fmt.Errorf("request %d: %w", i, err)
		}
		if diff := cmp.Diff(normalizeMessage(wants[i]), normalizeMessage(got)); diff != "" {
			return fmt.Errorf("request %d (-want +got):\n%s", i, diff)
		}
		// Skip to the next response.
		_, rest, _ = strings.Cut(tail, "}\n")
		if next := strings.Index(rest, "HTTP/1.1 "); next >= 0 {
			rest = rest[next:]
		}
	}
	return nil
}

// normalizeMessage removes the parts that a proxy is allowed to rewrite: the scheme and host of an
// absolute target, and the Host header. It also replaces invalid UTF-8 in the body, which the
// echoed JSON cannot preserve.
func normalizeMessage(m message) message {
	if n := schemeLen([]byte(m.Target)); n > 0 {
		i := strings.IndexAny(m.Target[n:]+"/", "/?")
		m.Target = m.Target[n:][i:]
	}
	if !strings.HasPrefix(m.Target, "/") && m.Target != "*" {
		m.Target = "/" + m.Target
	}
	m.Host = ""
	m.Body = strings.ToValidUTF8(m.Body, "\ufffd")
	return m
}

// acceptedMutants returns n requests that both the scanner and Path accept. Each is a request from
// the corpus, either unchanged or randomly mutated. The result maps a request's bytes to the
// message that the scanner found in them.
func acceptedMutants(t *testing.T, n int) map[string]message {
	t.Helper()
	rng := rand.New(rand.NewPCG(1, 3))
	all := loadCorpus(t)
	accepted := map[string]message{}
	for i := 0; len(accepted) < n; i++ {
		stream := all[i%len(all)].bytes
		// The first pass through the corpus makes no mutations, and later passes make up to three.
		for range min(i/len(all), 1+rng.IntN(3)) {
			stream = mutate(rng, stream)
		}
		messages, _, code := scanAll(stream+lastRequest, inOnePiece)
		if code != "" || len(messages) != 2 || messages[1].Method != "GET" {
			continue
		}
		path, err := Path(messages[0].Method, messages[0].Target)
		if err == nil && path != "*" { // nginx rejects OPTIONS *, although RFC 9110 allows it
			accepted[stream] = messages[0]
		}
	}
	return accepted
}

// nginx and HAProxy must accept every request that the scanner accepts, and parse it the same way.
func TestEnginesAgree(t *testing.T) {
	for _, engine := range engines {
		t.Run(engine.name, func(t *testing.T) {
			socket := startEngine(t, engine.name, engine.config, engine.args, startEchoService(t))
			for stream, m := range acceptedMutants(t, 300) {
				if err := checkThroughProxy(socket, stream, m); err != nil {
					t.Errorf("%s disagrees about %q: %v", engine.name, stream, err)
				}
			}
		})
	}
}
