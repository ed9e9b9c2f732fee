//go:build installed

// These tests build the release files, and then install and use them as an operator would. They
// run for about a minute, and need root, dpkg and systemd. They test the last commit.

package main

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"dongne/full/internal/serve"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/sharedlog/store"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testwait"
	"dongne/full/internal/version"
)

// nobodyID is the user and group ID of the user nobody.
const nobodyID = 65534

const password = "four lanterns by the river"

// runCommand runs a command and returns its output. It fails the test if the exit code is nonzero.
func runCommand(t *testing.T, name string, args ...string) string {
	t.Helper()
	result := (&servetest.Process{Binary: name}).Run(t, args...)
	if result.Code != 0 {
		t.Fatalf("%s %q exited with code %d, want 0", name, args, result.Code)
	}
	return result.Stdout + result.Stderr
}

// buildFromClone clones the last commit into the directory clone, and builds the release files for
// this machine's architecture. It returns the directory that contains them.
func buildFromClone(t *testing.T, clone string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	runCommand(t, "git", "clone", "-q", "--no-tags", "../..", clone)
	runCommand(t, "go", "-C", clone+"/full", "run", "./deploy", "-for", "linux/"+runtime.GOARCH, "-o", dir)
	return dir
}

// findOneFile returns the only file in dir that matches the pattern.
func findOneFile(t *testing.T, dir, pattern string) string {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(dir, pattern))
	if err != nil || len(found) != 1 {
		t.Fatalf("Glob(%s) = %v, %v; want one file", pattern, found, err)
	}
	return found[0]
}

func TestInstalled(t *testing.T) {
	first := buildFromClone(t, filepath.Join(t.TempDir(), "a"))
	name := "dongne_" + version.Number + "+*"
	pkg, archive := findOneFile(t, first, name+".deb"), findOneFile(t, first, name+".tar.gz")
	t.Run("reproducible", func(t *testing.T) {
		second := buildFromClone(t, filepath.Join(t.TempDir(), "another", "folder"))
		for _, path := range []string{pkg, archive} {
			runCommand(t, "cmp", path, filepath.Join(second, filepath.Base(path)))
		}
	})
	installed, unpacked := t.TempDir(), t.TempDir()
	runCommand(t, "dpkg-deb", "-x", pkg, installed)
	runCommand(t, "tar", "-xzf", archive, "-C", unpacked, "--strip-components=1")
	t.Run("package", func(t *testing.T) { checkPackage(t, pkg, installed) })
	t.Run("units", func(t *testing.T) { checkUnits(t, installed) })
	t.Run("settings", func(t *testing.T) { checkSettingsFile(t, filepath.Join(installed, programsDir)) })
	t.Run("from the package", func(t *testing.T) {
		checkRunsInChroot(t, installed, "/usr/bin/dongne", packageSettings(t, pkg))
	})
	t.Run("from the archive, as in the image", func(t *testing.T) {
		checkRunsInChroot(t, unpacked, "/dongne", imageSettings(t))
	})
}

// example returns the first code block of a page in docs/ that contains the given text.
func example(t *testing.T, page, text string) string {
	t.Helper()
	content, err := os.ReadFile("../docs/" + page)
	testcheck.NoError(t, err)
	for _, block := range regexp.MustCompile("(?s)```\\w*\n(.*?)```").FindAllStringSubmatch(string(content), -1) {
		if strings.Contains(block[1], text) {
			return block[1]
		}
	}
	t.Fatalf("docs/%s has no example with %q", page, text)
	return ""
}

// packageSettings returns the key that an installation of pkg creates, and the guide's settings.
func packageSettings(t *testing.T, pkg string) []string {
	r := newDpkgRoot(t)
	r.dpkg("--install", pkg)
	text := r.key() + example(t, "operate.md", "SEED=")
	text = strings.NewReplacer("'", "", "…", password).Replace(text)
	return strings.Split(strings.TrimSpace(text), "\n")
}

// imageSettings returns the image's HOST, and the file of settings that the guide creates.
func imageSettings(t *testing.T) []string {
	dockerfile, err := os.ReadFile("Dockerfile")
	testcheck.NoError(t, err)
	home := t.TempDir()
	runCommand(t, "env", "HOME="+home, "sh", "-ec", example(t, "operate-containers.md", "dongne.env"))
	text, err := os.ReadFile(filepath.Join(home, "dongne.env"))
	testcheck.NoError(t, err)
	return append(strings.Fields(string(text)), string(regexp.MustCompile(`HOST=\S+`).Find(dockerfile)))
}

// checkPackage checks that dpkg can read the package, that its checksums and scripts are valid, and
// that dpkg sorts versions as Go does.
func checkPackage(t *testing.T, pkg, root string) {
	if info := runCommand(t, "dpkg-deb", "--info", pkg); !strings.Contains(info, "Package: dongne") {
		t.Errorf("dpkg-deb --info printed:\n%s\nwant Package: dongne", info)
	}
	control := t.TempDir()
	runCommand(t, "dpkg-deb", "-e", pkg, control)
	runCommand(t, "sh", "-c",
		`cd "$1" && md5sum --quiet -c "$2/md5sums" && sh -n "$2/postinst" && sh -n "$2/prerm"`, "sh", root, control)
	for i := range versions[1:] {
		runCommand(t, "dpkg", "--compare-versions", versions[i].debian, "lt", versions[i+1].debian)
	}
}

// checkUnits checks that systemd accepts the units, and that its security analysis rates them as
// well sandboxed.
func checkUnits(t *testing.T, root string) {
	for _, unit := range []string{"dongne.service", "dongne@chat.service"} {
		output := runCommand(t, "systemd-analyze", "verify",
			"--root="+root, "--man=no", "--recursive-errors=no", unit)
		if strings.Contains(output, "dongne") {
			t.Errorf("systemd-analyze verify %s printed:\n%s\nwant no warnings about dongne's units", unit, output)
		}
		// The exposure score goes from 0 to 100, and lower is better.
		runCommand(t, "systemd-analyze", "security", "--root="+root, "--offline=true", "--threshold=20", unit)
	}
}

// helpDefaults returns the default of each environment variable that a program's -h lists.
func helpDefaults(t *testing.T, program string) map[string]string {
	t.Helper()
	defaults := map[string]string{}
	variableLine := regexp.MustCompile(`(?m)^  ([A-Z_0-9]+) +(\S*)`)
	for _, m := range variableLine.FindAllStringSubmatch(runCommand(t, program, "-h"), -1) {
		defaults[m[1]] = m[2]
	}
	return defaults
}

// checkSettingsFile checks that /etc/default/dongne lists every setting of the gateway, and that
// every value in it is the default of the gateway or of a service.
func checkSettingsFile(t *testing.T, programs string) {
	text, err := debianFiles.ReadFile("debian/default")
	testcheck.NoError(t, err)
	// systemd sets the first two, and a server is not a demo.
	documented := map[string]string{"DATA_DIR": "", "NOTIFY_SOCKET": "", "DEMO": ""}
	for _, m := range regexp.MustCompile(`(?m)^#?([A-Z_]+)=(.*)$`).FindAllStringSubmatch(string(text), -1) {
		documented[m[1]] = m[2]
	}
	builtIn := []string{"auth", "chat", "geo", "logs", "pay", "search", gatewayName}
	gateway := helpDefaults(t, filepath.Join(programs, gatewayName))
	installed, err := os.ReadDir(programs)
	testcheck.NoError(t, err)
	for _, program := range installed {
		// The settings file need not list the URL of a service that the "new" command has added.
		if !slices.Contains(builtIn, program.Name()) {
			delete(gateway, serve.VariablePrefix(program.Name())+"URL")
		}
	}
	for _, v := range store.Vars { // the file has only the usual ones, and refers to -h
		delete(gateway, v.Name)
	}
	for name := range gateway {
		if _, ok := documented[name]; !ok {
			t.Errorf("debian/default does not list the gateway's %s", name)
		}
	}
	programDefaults := map[string][]string{}
	for _, program := range builtIn {
		for name, value := range helpDefaults(t, filepath.Join(programs, program)) {
			programDefaults[name] = append(programDefaults[name], value)
		}
	}
	for name, value := range documented {
		values := programDefaults[name]
		isUnknown := values == nil
		differs := value != "" && !slices.Contains(values, value)
		if isUnknown || differs {
			t.Errorf("debian/default has %s=%s, want one of the programs' defaults %q", name, value, values)
		}
	}
}

// checkRunsInChroot starts the gateway as the user nobody, in a chroot that contains only the
// unpacked files. path is the gateway's binary inside the chroot, and settings are its variables.
// The check then uses the services, stops the gateway, and verifies that no process is left.
func checkRunsInChroot(t *testing.T, root, path string, settings []string) {
	data := filepath.Join(root, "data")
	for _, dir := range []string{data, filepath.Join(root, "proc"), filepath.Join(root, "dev")} {
		testcheck.NoError(t, os.Mkdir(dir, 0o755))
	}
	testcheck.NoError(t, os.Chown(data, nobodyID, nobodyID))
	testcheck.NoError(t, os.Chmod(root, 0o755))
	// This socket takes the place of systemd, and receives the gateway's notifications. It is an
	// abstract socket, which has no path and is therefore reachable from inside the chroot.
	manager, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: "@" + root, Net: "unixgram"})
	testcheck.NoError(t, err)
	defer manager.Close()
	manager.SetReadDeadline(time.Now().Add(testwait.Timeout))
	// The mounts are in their own namespace, so they disappear when the processes exit.
	const enter = `mount --rbind /proc "$1/proc" && mount --rbind /dev "$1/dev" && exec chroot --userspec=65534:65534 "$1" "$2"`
	p := &servetest.Process{Binary: "env", Args: slices.Concat([]string{"-i"}, settings, []string{
		"PATH=/usr/sbin:/usr/bin:/sbin:/bin", "PORT=0", "ADMIN_ADDR=off", "DATA_DIR=/data",
		"NOTIFY_SOCKET=@" + root, "unshare", "--mount", "sh", "-c", enter, "sh", root, path,
	})}
	p.Launch(t)
	port := p.AwaitLine(t, `^dongne is up: \S+:(\d+) `)[1]
	expectNotification(t, manager, "READY=1")
	rootPassword := regexp.MustCompile(`"password":"(.*?)"`).FindStringSubmatch(strings.Join(settings, " "))[1]
	useServices(t, servetest.NewClient(t, "http://127.0.0.1:"+port), rootPassword)
	if output := p.Stdout() + p.Stderr(); strings.Contains(output, "log in as") {
		t.Errorf("the gateway has printed a password:\n%s", output)
	}
	p.End(t)
	expectNotification(t, manager, "STOPPING=1")
	processRoots, err := filepath.Glob("/proc/[0-9]*/root")
	testcheck.NoError(t, err)
	for _, process := range processRoots {
		if target, err := os.Readlink(process); err == nil && target == root {
			t.Errorf("the process %s is still running after the gateway has stopped", filepath.Dir(process))
		}
	}
}

// expectNotification reads the next sd_notify message, and fails the test unless it equals want.
func expectNotification(t *testing.T, manager *net.UnixConn, want string) {
	t.Helper()
	datagram := make([]byte, 100)
	n, err := manager.Read(datagram)
	if got := string(datagram[:n]); got != want || err != nil {
		t.Errorf("the service manager received %q, %v; want %q", got, err, want)
	}
}

// useServices invites a user, creates a room and makes a payment. It also checks that a stranger can
// neither sign up nor read the metrics.
func useServices(t *testing.T, c servetest.Client, rootPassword string) {
	logIn := func(user, password string) servetest.Client {
		reply := c.Post("/auth/login", map[string]string{"login": user, "password": password}).Want(200)
		return c.Bearer(fmt.Sprint(servetest.Decode[map[string]any](reply)["access_token"]))
	}
	admin := logIn("root", rootPassword)
	account := map[string]string{"login": "minji", "password": password}
	c.Post("/auth/signup", account).WantProblem(403, "sign-up-closed")
	c.Get("/metrics").Want(401)
	c.Get("/pay/metrics").Want(401)
	invitation := admin.Post("/auth/invitations", "{}").Want(201)
	account["code"] = servetest.Decode[struct{ Code string }](invitation).Code
	c.Post("/auth/invitations/accept", account).Want(201)
	logIn("minji", password).Post("/chat/rooms", `{"kind":"group","name":"market","members":["root"]}`).Want(201)
	const key = "Idempotency-Key"
	admin.Post("/pay/accounts", `{"id":"cash","currency":"KRW","kind":"asset"}`, key, "k1").Want(201)
	admin.Post("/pay/accounts", `{"id":"u1","currency":"KRW"}`, key, "k2").Want(201)
	admin.Post("/pay/transfers",
		`{"from":"cash","to":"u1","amount":{"amount":"10000","currency":"KRW"}}`, key, "k3").
		Want(201).WantText(`"status":"posted"`)
}
