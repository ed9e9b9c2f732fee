//go:build system

package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/internal/gateway"
	"dongne/internal/serve"
	"dongne/internal/serve/servetest"
)

// patience bounds every wait for something that the programs do by themselves.
const patience = 3 * time.Minute

var gatewayName = path.Base(module)

// withGo lets a gateway find the go command, with which it builds its services.
var withGo = "PATH=" + os.Getenv("PATH")

// noUsers leaves out the users that a gateway makes for development, where no test logs in: to hash their passwords takes a third of a second.
const noUsers = "SEED=[]"

// logLine is what the tests look at in a log line.
type logLine struct {
	Service, Msg, Level, Child, Addr string
	Pid                              int
}

// program is a started gateway.
type program struct {
	t     *testing.T
	cmd   *exec.Cmd
	temp  string       // its TMPDIR
	up    chan string  // the URL that it told people
	users chan string  // "login password" of those it told them; closed after the last
	lines chan logLine // of its standard output; closed at its end

	readers sync.WaitGroup
	mu      sync.Mutex
	stdout  bytes.Buffer // guarded by mu
	stderr  bytes.Buffer // guarded by mu
}

// folder is for what the tests build, once for all of them: the gateway's program, and in programs those of the services.
var folder string

func TestMain(m *testing.M) {
	var err error
	if folder, err = os.MkdirTemp("", "dongne-test-"); err != nil {
		panic(err)
	}
	code := m.Run()
	os.RemoveAll(folder)
	os.Exit(code)
}

// build returns the path of the gateway's program, beside which those of all services lie, so that it needs no Go to start them.
// That is go run because it links only what changed, unlike go build: https://go.dev/doc/go1.24#go-command.
func build(t *testing.T) (path string) {
	t.Helper()
	if testing.Short() {
		t.Skip("starts processes")
	}
	bin := filepath.Join(folder, "bin")
	path = filepath.Join(bin, gatewayName)
	if _, err := os.Stat(path); err == nil {
		return path
	}
	if err := os.MkdirAll(bin, 0o755); err != nil {
		t.Fatal(err)
	}
	for _, folder := range folders() {
		goTool(t, "run", "-tags=cheaphash", "-exec", "cp", "./"+folder, filepath.Join(bin, filepath.Base(folder)))
	}
	goTool(t, "run", "-exec", "cp", ".", path)
	return path
}

// folders are those of all services, the examples too.
func folders() []string {
	all := services()
	for _, name := range slices.Sorted(maps.Keys(examples())) {
		all = append(all, "examples/"+name)
	}
	return all
}

func goTool(t *testing.T, args ...string) {
	t.Helper()
	if out, err := exec.Command("go", args...).CombinedOutput(); err != nil {
		t.Fatalf("go %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}

// dataDir returns a folder for a gateway's data, in which the services are as other tests have built them.
func dataDir(t *testing.T) string {
	t.Helper()
	dir, programs := t.TempDir(), filepath.Join(folder, "programs")
	if err := errors.Join(os.MkdirAll(programs, 0o755), os.Symlink(programs, filepath.Join(dir, "programs"))); err != nil {
		t.Fatal(err)
	}
	return dir
}

// start runs the gateway at path with env on top of this process's environment, and without Go, unless env is withGo. What has no "="
// is an argument.
func start(t *testing.T, path string, env ...string) *program {
	t.Helper()
	args := slices.DeleteFunc(slices.Clone(env), func(e string) bool { return strings.Contains(e, "=") })
	p := &program{
		t: t, cmd: exec.Command(path, args...), temp: t.TempDir(),
		up: make(chan string, 1), users: make(chan string, 10), lines: make(chan logLine, 10_000),
	}
	p.cmd.Env = append(os.Environ(), "PATH=", "PORT=0", "ADMIN_ADDR=off", "DATA_DIR="+dataDir(t), "TMPDIR="+p.temp)
	p.cmd.Env = append(p.cmd.Env, env...)
	stdout, err := p.cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	stderr, err := p.cmd.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := p.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		p.cmd.Process.Kill()
		for limit := time.After(patience); ; { // its last lines are looked at too, which must not happen after the test
			select {
			case _, open := <-p.lines:
				if !open {
					return
				}
			case <-limit:
				return
			}
		}
	})
	p.readers.Go(func() {
		up, user := regexp.MustCompile(`^dongne is up: (http://\S+) `), regexp.MustCompile(`^  log in as (\S+) +with (\S+)$`)
		p.read(stderr, &p.stderr, func(line string) {
			if m := up.FindStringSubmatch(line); m != nil {
				p.up <- m[1]
			} else if m := user.FindStringSubmatch(line); m != nil {
				p.users <- m[1] + " " + m[2]
			}
		})
	})
	p.readers.Go(func() {
		defer close(p.lines)
		p.read(stdout, &p.stdout, func(line string) {
			var l logLine
			if err := json.Unmarshal([]byte(line), &l); err != nil || l.Service == "" {
				t.Errorf("log line %q: service %q, %v", line, l.Service, err)
			}
			p.lines <- l
		})
	})
	return p
}

func (p *program) read(from io.Reader, into *bytes.Buffer, each func(line string)) {
	for lines := bufio.NewScanner(from); lines.Scan(); {
		p.mu.Lock()
		into.WriteString(lines.Text() + "\n")
		p.mu.Unlock()
		each(lines.Text())
	}
}

// output is everything that it wrote, errors first.
func (p *program) output() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.stderr.String() + p.stdout.String()
}

// url waits until the gateway says that everything is up.
func (p *program) url() string {
	p.t.Helper()
	select {
	case url := <-p.up:
		return url
	case <-time.After(patience):
		p.t.Fatalf("not up after %v:\n%s", patience, p.output())
		return ""
	}
}

// passwords waits for the users that it told people, and returns their passwords.
func (p *program) passwords() map[string]string {
	p.t.Helper()
	all := map[string]string{}
	for len(all) < 3 {
		select {
		case user := <-p.users:
			name, password, _ := strings.Cut(user, " ")
			all[name] = password
		case <-time.After(patience):
			p.t.Fatalf("only %d users:\n%s", len(all), p.output())
		}
	}
	return all
}

// logIn logs a user in at auth and returns the access token.
func logIn(t *testing.T, base, login, password string) string {
	t.Helper()
	answer, err := http.Post(base+"/auth/login", "application/json", strings.NewReader(`{"login":"`+login+`","password":"`+password+`"}`))
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	var pair struct {
		Access string `json:"access_token"`
	}
	if err := json.NewDecoder(answer.Body).Decode(&pair); err != nil || pair.Access == "" {
		t.Fatalf("log-in of %s: %s, %v", login, answer.Status, err)
	}
	return pair.Access
}

// line waits for the next log line of service with msg.
func (p *program) line(service, msg string) logLine {
	p.t.Helper()
	return p.lineOf(service, msg, "")
}

// lineOf is line, of a child unless that is "".
func (p *program) lineOf(service, msg, child string) logLine {
	p.t.Helper()
	limit := time.After(patience)
	for {
		select {
		case l, open := <-p.lines:
			if l.Service == service && l.Msg == msg && (child == "" || l.Child == child) {
				return l
			}
			if !open {
				p.t.Fatalf("ended without a line %q of %s:\n%s", msg, service, p.output())
			}
		case <-limit:
			p.t.Fatalf("no line %q of %s after %v:\n%s", msg, service, patience, p.output())
		}
	}
}

// until waits for what the programs do by themselves.
func (p *program) until(what string, holds func() bool) {
	p.t.Helper()
	limit := time.After(patience)
	for tick := time.Tick(100 * time.Millisecond); !holds(); {
		select {
		case <-tick:
		case <-limit:
			p.t.Fatalf("not within %v: %s\n%s", patience, what, p.output())
		}
	}
}

// end sends sig and returns the exit code, -1 for a signal's.
func (p *program) end(sig os.Signal) int {
	p.t.Helper()
	if sig != nil {
		if err := p.cmd.Process.Signal(sig); err != nil {
			p.t.Fatal(err)
		}
	}
	for limit := time.After(patience); ; {
		select {
		case _, open := <-p.lines:
			if open {
				continue
			}
		case <-limit:
			p.t.Fatalf("not ended after %v:\n%s", patience, p.output())
		}
		p.readers.Wait()
		var exit *exec.ExitError
		if err := p.cmd.Wait(); err != nil && !errors.As(err, &exit) {
			p.t.Fatal(err)
		}
		return p.cmd.ProcessState.ExitCode()
	}
}

// cleanEnd ends the gateway and checks that nothing of it is left, neither the
// processes pids nor a file in its temporary folder.
func (p *program) cleanEnd(pids ...int) {
	p.t.Helper()
	if code := p.end(syscall.SIGTERM); code != 0 {
		p.t.Errorf("exit code %d, want 0:\n%s", code, p.output())
	}
	for _, pid := range pids {
		if err := syscall.Kill(pid, 0); err != syscall.ESRCH {
			p.t.Errorf("process %d is still there (%v)", pid, err)
		}
	}
	p.nothingLeft()
}

func (p *program) nothingLeft() {
	p.t.Helper()
	if left, err := os.ReadDir(p.temp); len(left) > 0 || err != nil {
		p.t.Errorf("it left %v, %v in its temporary folder", left, err)
	}
}

// fetch returns the body of a 200.
func fetch(t *testing.T, url string) string {
	t.Helper()
	return fetchAs(t, url, "", "")
}

// fetchAs is fetch with an access token and a trace, if there are such.
func fetchAs(t *testing.T, url, access, parent string) string {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	if access != "" {
		r.Header.Set("Authorization", "Bearer "+access)
	}
	r.Header.Set("Traceparent", parent)
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	if err != nil || answer.StatusCode != http.StatusOK {
		t.Fatalf("GET %s: %s, %v: %s", url, answer.Status, err, body) // who asks again would be told the same
	}
	return string(body)
}

// stream opens chat's stream, through the gateway, and returns it after its
// first line.
func stream(t *testing.T, base, access string) *bufio.Reader {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, base+"/chat/stream", nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+access)
	answer, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { answer.Body.Close() })
	events := bufio.NewReader(answer.Body)
	if line, err := events.ReadString('\n'); answer.StatusCode != http.StatusOK || err != nil {
		t.Fatalf("stream: %s, first line %q, %v", answer.Status, line, err)
	}
	return events
}

// The programs as they are built: they start, talk, fall, rise and drain.
func TestPrograms(t *testing.T) {
	path := build(t)
	t.Run("life", func(t *testing.T) { life(t, path) })
	t.Run("auth stopped", func(t *testing.T) { authStopped(t, path) })
	t.Run("known URL", func(t *testing.T) { knownURL(t, path) })
	t.Run("no toolchain", func(t *testing.T) {
		p := start(t, alone(t, path))
		var all []string
		for _, folder := range folders() {
			all = append(all, gateway.Variable(filepath.Base(folder)))
		}
		if code := p.end(nil); code != 1 || !strings.HasPrefix(p.output(), strings.Join(all, ", ")+": not set") {
			t.Errorf("exit code %d, want 1 and the variables' names:\n%s", code, p.output())
		}
	})
	t.Run("installed", func(t *testing.T) { installed(t, path) })
	t.Run("subset", func(t *testing.T) { subset(t, path) })
	t.Run("second signal", func(t *testing.T) { secondSignal(t, path) })
	t.Run("bad URL", func(t *testing.T) {
		p := start(t, path, "CHAT_URL=localhost:8082")
		if code := p.end(nil); code != 1 || !strings.HasPrefix(p.output(), "CHAT_URL=") {
			t.Errorf("exit code %d, want 1 and the variable's name:\n%s", code, p.output())
		}
	})
	t.Run("signal while building", func(t *testing.T) {
		p := start(t, path, withGo, "auth")
		p.line("gateway", "building")
		p.cleanEnd()
	})
	t.Run("help", func(t *testing.T) {
		out, err := exec.Command(path, "-h").CombinedOutput()
		for _, want := range []string{"CHAT_URL", "8080", "DATA_DIR"} {
			if err != nil || !strings.Contains(string(out), want) {
				t.Errorf("-h (%v) does not say %s:\n%s", err, want, out)
			}
		}
	})
}

// alone returns the path of a program in a folder where nothing else is.
func alone(t *testing.T, program string) (path string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), filepath.Base(program))
	if err := os.Link(program, path); err != nil {
		t.Fatal(err)
	}
	return path
}

// installed starts programs as go install ./... puts them, away from the checkout and without Go.
func installed(t *testing.T, path string) {
	t.Chdir(t.TempDir())
	p := start(t, path, noUsers, "chat")
	p.url()
	p.cleanEnd()

	path = alone(t, path)
	chat := filepath.Join(filepath.Dir(path), "chat")
	if err := os.Link(filepath.Join(folder, "bin", "auth"), chat); err != nil {
		t.Fatal(err)
	}
	p = start(t, path, "chat", "AUTH_URL="+servetest.NewAuth(t).URL)
	if code := p.end(nil); code != 1 || !strings.Contains(p.output(), chat+" is the program of "+module+"/auth") {
		t.Errorf("exit code %d, want 1 and what is wrong with %s:\n%s", code, chat, p.output())
	}
}

// subset starts a service with what it needs, and then without auth, with the same data: from a backup that was made meanwhile.
func subset(t *testing.T, path string) {
	dir := dataDir(t)
	routes := filepath.Join(t.TempDir(), "routes.json")
	if err := os.WriteFile(routes, []byte(`{"routes": {"auth": false, "pay": {"timeout": "1s"}}}`), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		env  []string
		want []string
	}{
		{[]string{"chat"}, []string{"auth", "chat"}},
		{[]string{"chat", "ROUTES=" + routes}, []string{"chat"}},
	} {
		p := start(t, path, append(c.env, "DATA_DIR="+dir)...)
		base := p.url()
		servetest.AwaitReady(t, base)
		if got := names(t, base); !slices.Equal(got, c.want) {
			t.Errorf("with %q /status speaks of %q, want %q", c.env, got, c.want)
		}
		spec := fetch(t, base+"/openapi.yaml")
		for _, name := range services() {
			if there := strings.Contains(spec, "\n  /"+name+"/"); there != slices.Contains(c.want, name) {
				t.Errorf("with %q the specification has %s: %v", c.env, name, there)
			}
		}
		if len(c.want) == 1 {
			believed(t, base)
		} else {
			dir = restored(t, path, dir)
		}
		p.cleanEnd()
	}
	p := start(t, path, withGo, "DATA_DIR="+dir, "chat", "ROUTES="+routes, "HOST=0.0.0.0")
	if code := p.end(nil); code != 1 || !strings.Contains(p.output(), "without AUTH_URL every caller is believed") || strings.Contains(p.output(), "building") {
		t.Errorf("without auth, for everybody: exit code %d, want 1 and the reason:\n%s", code, p.output())
	}
}

// names are those of the services on /status.
func names(t *testing.T, base string) (all []string) {
	t.Helper()
	var status struct{ Items []struct{ Name string } }
	if err := json.Unmarshal([]byte(fetch(t, base+"/status")), &status); err != nil {
		t.Fatal(err)
	}
	for _, item := range status.Items {
		all = append(all, item.Name)
	}
	return all
}

// believed asks chat through a gateway without auth, in somebody's name, which no page of another site can do.
func believed(t *testing.T, base string) {
	t.Helper()
	for host, want := range map[string]int{"localhost": http.StatusOK, "a.example": http.StatusMisdirectedRequest} {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, base+"/chat/rooms", nil)
		if err != nil {
			t.Fatal(err)
		}
		r.Host = host
		r.Header.Set("X-User", "minji")
		answer, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		answer.Body.Close()
		if answer.StatusCode != want {
			t.Errorf("rooms by way of %s: %s, want %d", host, answer.Status, want)
		}
	}
}

// secondSignal: a service hangs, and whoever ends the gateway does not want to wait for it.
func secondSignal(t *testing.T, path string) {
	p := start(t, path, noUsers, "chat")
	hangs := p.lineOf("gateway", "service started", "chat")
	p.url()
	if err := syscall.Kill(hangs.Pid, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	go func() { // until one comes late enough to be another one
		for tick := time.Tick(100 * time.Millisecond); p.cmd.Process.Signal(syscall.SIGTERM) == nil; {
			<-tick
		}
	}()
	if code := p.end(nil); code != 1 || !strings.Contains(p.output(), "second signal") {
		t.Errorf("exit code %d, want 1 and the reason:\n%s", code, p.output())
	}
	p.nothingLeft()
}

func life(t *testing.T, path string) {
	p := start(t, path)
	first := p.lineOf("gateway", "service started", "chat")
	base := p.url()

	spec := fetch(t, base+"/openapi.yaml")
	if page := fetch(t, base+"/"); !strings.Contains(page, `action="login"`) {
		t.Errorf("the start page has no log-in:\n%s", page)
	}
	p.until("/status says that all services are up", func() bool { // one that is busy for a second is not
		return strings.Count(fetch(t, base+"/status"), `"up":true`) == len(folders())
	})
	for name, path := range map[string]string{"auth": "/oauth2/token", "chat": "/rooms", "logs": "/search", "pay": "/transfers:batch"} {
		if health := fetch(t, base+"/"+name+"/health"); !strings.Contains(health, `"service":"`+name+`"`) {
			t.Errorf("/%s/health is %s", name, health)
		}
		if !strings.Contains(spec, "\n  /"+name+path+":\n") {
			t.Errorf("the combined specification lacks %s's paths:\n%s", name, spec)
		}
		fetch(t, base+"/"+name+"/")
	}
	servetest.AwaitReady(t, base)
	passwords := p.passwords()
	if rooms := fetchAs(t, base+"/chat/rooms", logIn(t, base, "junho", passwords["junho"]), ""); !strings.Contains(rooms, "달골동에 사는 준호") {
		t.Errorf("the neighbours have not met: %s", rooms)
	}
	access := logIn(t, base, "admin", passwords["admin"])
	transfers(t, base+"/pay", access)
	traced(t, base, access)

	events := stream(t, base, access)
	if err := syscall.Kill(first.Pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	if rest, _ := io.ReadAll(events); strings.Contains(string(rest), "bye") {
		t.Errorf("a killed service ends its stream with %q", rest)
	}
	if l := p.line("gateway", "service ended"); l.Child != "chat" || l.Level != "ERROR" {
		t.Errorf("the log says %+v of a killed chat", l)
	}
	second := p.lineOf("gateway", "service started", "chat")
	p.line("chat", "listening")
	fetch(t, base+"/chat/health")
	servetest.AwaitReady(t, base)

	events = stream(t, base, access)
	p.cleanEnd(first.Pid, second.Pid)
	if rest, err := io.ReadAll(events); err != nil || !strings.Contains(string(rest), "event: bye\n") {
		t.Errorf("the stream's last event is %q, %v; want bye", rest, err)
	}
}

// traced asks chat for something and finds in logs what the gateway and chat say about it, by the trace id.
func traced(t *testing.T, base, access string) {
	t.Helper()
	const id = "0af7651916cd43dd8448eb211c80319c"
	fetchAs(t, base+"/chat/rooms", access, "00-"+id+"-b7ad6b7169203331-01")
	limit := time.After(patience)
	for tick := time.Tick(100 * time.Millisecond); ; {
		found := fetchAs(t, base+"/logs/search?q=trace_id:"+id, access, "") // in a trace of its own
		if strings.Contains(found, `"service":"gateway"`) && strings.Contains(found, `"service":"chat"`) {
			return
		}
		select {
		case <-tick:
		case <-limit:
			t.Fatalf("logs has no lines of the gateway and of chat about trace %s within %v: %s", id, patience, found)
		}
	}
}

// While auth hangs, whoever has a token goes on; but no money moves once nobody can know which tokens were revoked.
func authStopped(t *testing.T, path string) {
	p := start(t, path, "chat", "pay")
	auth := p.lineOf("gateway", "service started", "auth")
	base := p.url()
	access := logIn(t, base, "admin", p.passwords()["admin"])
	ask := func(method, path, body string) (status int, text string) {
		t.Helper()
		r, err := http.NewRequestWithContext(t.Context(), method, base+path, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Authorization", "Bearer "+access)
		r.Header.Set("Content-Type", "application/json")
		r.Header.Set("Idempotency-Key", "k")
		answer, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		defer answer.Body.Close()
		all, err := io.ReadAll(answer.Body)
		if err != nil {
			t.Fatal(err)
		}
		return answer.StatusCode, string(all)
	}
	account := func() (int, string) {
		t.Helper()
		status, body := ask("POST", "/pay/accounts", `{"id":"bank","currency":"KRW","kind":"asset"}`)
		if status != http.StatusCreated && status != http.StatusOK && status <= http.StatusInternalServerError {
			t.Fatalf("an account: %d %s", status, body) // no waiting mends that, as it does a 502, 503 or 504
		}
		return status, body
	}
	if status, body := account(); status != http.StatusCreated {
		t.Fatalf("before: %d %s", status, body)
	}
	if err := syscall.Kill(auth.Pid, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	defer syscall.Kill(auth.Pid, syscall.SIGCONT)
	p.until("money stands still", func() bool {
		if status, body := ask("GET", "/chat/rooms", ""); status != http.StatusOK {
			t.Fatalf("chat while auth hangs: %d %s", status, body)
		}
		status, body := account()
		return status == http.StatusServiceUnavailable && strings.Contains(body, `"code":"revocations-unknown"`) && strings.Contains(body, `"outcome":"not_applied"`)
	})
	if status, body := ask("GET", "/pay/accounts/bank", ""); status != http.StatusOK {
		t.Errorf("a look at an account: %d %s", status, body)
	}
	fetch(t, base+"/")
	fetch(t, base+"/status")
	syscall.Kill(auth.Pid, syscall.SIGCONT)
	p.until("money moves again", func() bool { status, _ := account(); return status == http.StatusCreated || status == http.StatusOK })
	p.cleanEnd(auth.Pid)
}

// transfers makes two accounts and a transfer at a pay below base, and hears of it on the stream that is open meanwhile.
func transfers(t *testing.T, base, access string) {
	t.Helper()
	ask := func(method, path, key, body string) *http.Response {
		r, err := http.NewRequestWithContext(t.Context(), method, base+path, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Authorization", "Bearer "+access)
		if body != "" {
			r.Header.Set("Content-Type", "application/json")
			r.Header.Set("Idempotency-Key", key)
		} else {
			r.Header.Set("Accept", "text/event-stream")
		}
		answer, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { answer.Body.Close() })
		return answer
	}
	events := bufio.NewScanner(ask("GET", "/events", "", "").Body)
	for i, made := range []struct{ path, body string }{
		{"/accounts", `{"id":"bank","currency":"KRW","kind":"asset"}`},
		{"/accounts", `{"id":"minji","currency":"KRW"}`},
		{"/transfers", `{"from":"bank","to":"minji","amount":{"amount":"5000","currency":"KRW"}}`},
	} {
		if answer := ask("POST", made.path, strconv.Itoa(i), made.body); answer.StatusCode != http.StatusCreated {
			t.Errorf("POST /pay%s %s: %s", made.path, made.body, answer.Status)
		}
	}
	for events.Scan() {
		if strings.Contains(events.Text(), "dongne.pay.transfer.posted") {
			return
		}
	}
	t.Errorf("the stream ended without the transfer: %v", events.Err())
}

// A gateway that is told where all services are starts none, and needs no toolchain.
func knownURL(t *testing.T, path string) {
	elsewhere := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.WriteString(w, "elsewhere "+r.URL.Path)
	}))
	defer elsewhere.Close()
	var env []string
	for _, folder := range folders() {
		env = append(env, gateway.Variable(filepath.Base(folder))+"="+elsewhere.URL)
	}
	p := start(t, path, append(env, "AUTH_URL="+servetest.NewAuth(t).URL)...)
	base := p.url()
	if got := fetch(t, base+"/chat/health"); got != "elsewhere /health" {
		t.Errorf("/chat/health is %q", got)
	}
	p.cleanEnd()
	for _, no := range []string{`"service":"chat"`, "building", "service started"} {
		if strings.Contains(p.output(), no) {
			t.Errorf("it says %q:\n%s", no, p.output())
		}
	}
}

// The gateway's own contract is its own routes, and the combined one holds
// every service's.
func TestSpecification(t *testing.T) {
	env := map[string]string{"DATA_DIR": t.TempDir()}
	getenv := serve.Env(variables(), func(name string) string { return env[name] })
	backends, err := locate(getenv)
	if err != nil {
		t.Fatal(err)
	}
	root, err := specs.ReadFile("openapi.yaml")
	if err != nil {
		t.Fatal(err)
	}
	g, err := gateway.Open(t.Context(), getenv, root, backends, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	defer g.Close()
	service := g.Service
	own, err := specs.ReadFile("openapi.yaml")
	if err != nil {
		t.Fatal(err)
	}
	servetest.Routes(t, own, service.Routes)
	paths := regexp.MustCompile(`(?m)^  (/\S*):`)
	want := paths.FindAllString(string(own), -1)
	for _, b := range backends {
		for _, path := range paths.FindAllStringSubmatch(string(b.Spec), -1) {
			if path[1] != "/" { // a page for people
				want = append(want, "  /"+b.Name+path[1]+":")
			}
		}
	}
	if diff := cmp.Diff(want, paths.FindAllString(string(service.OpenAPI), -1)); diff != "" {
		t.Errorf("paths of the combined specification mismatch (-want +got):\n%s", diff)
	}
}

// A gateway that cannot listen ends what it started, and says which variable.
func TestPortTaken(t *testing.T) {
	other := httptest.NewServer(http.NotFoundHandler())
	defer other.Close()
	_, port, _ := strings.Cut(strings.TrimPrefix(other.URL, "http://"), ":")
	for name, value := range map[string]string{"PORT": port, "ADMIN_ADDR": "127.0.0.1:" + port, "DEBUG_ADDR": "127.0.0.1:" + port} {
		env := map[string]string{"PORT": "0", "ADMIN_ADDR": "off", "DATA_DIR": dataDir(t)}
		env[name] = value
		getenv := serve.Env(variables(), func(name string) string { return env[name] })
		var out bytes.Buffer
		err := run(context.Background(), getenv, gateway.NewConsole(&out, io.Discard), append(os.Environ(), noUsers), []string{"auth"})
		if err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("error is %v, want one that names %s; log:\n%s", err, name, out.String())
		}
		if built := strings.Contains(out.String(), "building"); built != (name == "DEBUG_ADDR") {
			t.Errorf("with a %s that is taken services were built: %v", name, built)
		}
	}
}
