package gateway

import (
	"bytes"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// The log gets every line unchanged. The terminal gets readable summaries of warnings and errors,
// without control sequences.
func TestConsoleSummarizesProblemsOnTerminal(t *testing.T) {
	lines := `{"service":"chat","level":"INFO","msg":"an \"ERROR\" that was none"}
{"service":"gateway","level":"ERROR","msg":"service ended","child":"chat","error":"signal: killed","restart_in":"191.53ms"}
{"service":"chat","level":"ERROR","msg":"request","method":"GET","route":"GET /rooms","status":500,"error":"disk gone\u001b[2J"}
{"service":"gateway","level":"WARN","msg":"request","method":"GET","route":"/chat/","status":200,"aborted":true}
{"service":"pay","level":"ERROR","msg":"panic: no","stack":"main.go:1\n\tmain.main"}
`
	const want = `chat exited (signal: killed); restarting in 190ms
chat: GET /rooms returned 500: disk gone\u001b[2J
gateway: GET /chat/ was aborted
pay: panic: no
main.go:1
	main.main
`
	var log, screen bytes.Buffer
	c := &Console{log: &log, terminalOut: &screen}
	for line := range strings.Lines(lines) {
		c.Write([]byte(line))
	}
	if diff := cmp.Diff(lines, log.String()); diff != "" {
		t.Errorf("log mismatch (-want +got):\n%s", diff)
	}
	var summaries strings.Builder
	for line := range strings.Lines(screen.String()) {
		if len(line) > 9 && line[2] == ':' && line[5] == ':' { // remove the timestamp, "15:04:05 "
			line = line[9:]
		}
		summaries.WriteString(line)
	}
	if diff := cmp.Diff(want, summaries.String()); diff != "" {
		t.Errorf("terminal output mismatch (-want +got):\n%s", diff)
	}
}

// The build's status line stays below all other output, and is removed when the build ends.
func TestBuildProgressOnTerminal(t *testing.T) {
	var screen bytes.Buffer
	p := &buildProgress{
		console: &Console{terminalOut: &screen}, dir: t.TempDir(), services: []string{"chat"},
		stop: func() {}, total: 2,
	}
	for _, part := range []string{"internal/bytea", "lg\n# dongne/chat\nchat/main.go:1:1: wrong\ndongne/chat\n"} {
		p.Write([]byte(part))
	}
	p.console.Println("more")
	p.close()
	if diff := cmp.Diff("# dongne/chat\nchat/main.go:1:1: wrong\n", p.errorOutput.String()); diff != "" {
		t.Errorf("errorOutput mismatch (-want +got):\n%s", diff)
	}
	var visible []string
	for _, line := range strings.Split(screen.String(), "\n") {
		versions := strings.Split(line, "\r\x1b[K") // only the text after the last erase is visible
		visible = append(visible, strings.Split(versions[len(versions)-1], ", ")[0])
	}
	want := []string{"building chat: the first build takes a few minutes", "more", ""}
	diff := cmp.Diff(want, visible)
	hadStatus := strings.Contains(screen.String(), "  2 of 2 packages compiled, 0 of 1 services built")
	if diff != "" || !hadStatus {
		t.Errorf("visible lines (-want +got):\n%s\nwant a status line with 2 of 2 packages in %q",
			diff, screen.String())
	}
	got := p.errorText()
	if got != "see above" || !strings.HasSuffix(screen.String(), "chat/main.go:1:1: wrong\n") {
		t.Errorf("errorText() = %q with the terminal output %q, "+
			"want \"see above\" and the compiler's error", got, screen.String())
	}
	p.console = &Console{}
	if got := p.errorText(); !strings.HasSuffix(got, "wrong") {
		t.Errorf("errorText() without a terminal = %q, want the compiler's error", got)
	}
}

func TestWelcomeTextListsHomePageFirst(t *testing.T) {
	d := &Development{Dir: "data", gatewayBackend: listeningGateway(), Scheme: "http"}
	market := newTestBackend("market", "info:\n  summary: What neighbours sell\n  x-home: true\n")
	users := []*demoUser{{Login: Login{Login: "admin"}}, {Login: Login{Login: "minji"}}}
	text := d.welcomeText(users, []*Backend{newTestBackend("chat", ""), market}, "/docs")
	if want := "\nAPI reference: http://127.0.0.1:8080/docs\n"; !strings.Contains(text, want) {
		t.Errorf("the message lacks %q:\n%s", want, text)
	}
	const want = "try first:\n" +
		"  http://127.0.0.1:8080/        What neighbours sell; use the account minji\n" +
		"  http://127.0.0.1:8080/chat/ "
	if !strings.Contains(text, want) {
		t.Errorf("welcomeText returned\n%s\nwant it to contain\n%s", text, want)
	}
}
