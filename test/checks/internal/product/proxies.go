package product

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// CodeBlocks returns the code blocks in a language from a page of the root module. It stops the
// test if there is none.
func CodeBlocks(t testing.TB, page, language string) (blocks []string) {
	t.Helper()
	for _, rest := range strings.Split(ReadFile(t, RootDir, page), "```"+language+"\n")[1:] {
		block, _, _ := strings.Cut(rest, "```")
		blocks = append(blocks, block)
	}
	if len(blocks) == 0 {
		t.Fatalf("%s has no %s block", page, language)
	}
	return blocks
}

// nginxConfig keeps all of nginx's files in its prefix. The placeholder is for a server.
const nginxConfig = `
	daemon off;
	master_process off;
	pid pid;
	error_log stderr;
	events {}
	http {
		access_log off;
		client_body_temp_path body;
		proxy_temp_path proxy;
		fastcgi_temp_path fastcgi;
		uwsgi_temp_path uwsgi;
		scgi_temp_path scgi;
		%s
	}`

// StartSite runs auth, and nginx with the configuration in auth's README. nginx serves the files
// in pageDir, and passes requests on to chat and pay. StartSite returns nginx's URL.
func StartSite(t testing.TB, pageDir, chatURL, payURL string) string {
	t.Helper()
	auth := StartService(t, "auth", "ADMIN_PASSWORD="+Password)
	dir, address := t.TempDir(), ReserveAddress(t)
	server := MustReplace(t, CodeBlocks(t, "auth/README.md", "nginx")[0],
		"127.0.0.1:8080", address+" reuseport",
		"/var/www", pageDir,
		"http://127.0.0.1:8081", auth.URL(),
		"http://127.0.0.1:8082", chatURL,
		"http://127.0.0.1:8085", payURL)
	WriteFile(t, dir, "nginx.conf", fmt.Sprintf(nginxConfig, server))
	return StartProxy(t, dir, address, "nginx", "-p", dir, "-c", "nginx.conf")
}

// StartProxy runs a program that keeps all its files in dir, and waits until it listens on the
// address. It returns the proxy's URL.
func StartProxy(t testing.TB, dir, address, program string, args ...string) string {
	t.Helper()
	env := []string{"HOME=" + dir, "XDG_DATA_HOME=" + dir, "XDG_CONFIG_HOME=" + dir}
	proxy := &Process{Binary: program, Args: args, Dir: dir, Env: env}
	proxy.Launch(t)
	Eventually(t, program+" listens", func() bool {
		if proxy.run.hasExited() {
			t.Fatalf("%s exited before it listened", program)
		}
		conn, err := net.Dial("tcp", address)
		if err == nil {
			conn.Close()
		}
		return err == nil
	})
	return "http://" + address
}

// ReserveAddress returns a free loopback address for a program that listens with SO_REUSEPORT. The
// address stays bound until the test ends, so that no other test is given the same port.
func ReserveAddress(t testing.TB) string {
	t.Helper()
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM, 0)
	Must(t, err)
	t.Cleanup(func() { unix.Close(fd) })
	Must(t, unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEPORT, 1))
	Must(t, unix.Bind(fd, &unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}))
	bound, err := unix.Getsockname(fd)
	Must(t, err)
	return fmt.Sprintf("127.0.0.1:%d", bound.(*unix.SockaddrInet4).Port)
}
