//go:build system

package serve

import "testing"

// This is a system test, because another process could take the port that it expects to be closed.
func TestDebugAddr(t *testing.T) {
	c := listen(t, Service{}, "DEBUG_ADDR", "127.0.0.1:0")
	debug := "http://" + c.logLine("debug listening", 0)["addr"].(string)
	for path, want := range map[string]string{
		"/debug/pprof/": "goroutine", "/debug/vars": "memstats", "/debug/pprof/heap?debug=1": "heap profile",
	} {
		c.Get(debug + path).WantText(want)
		c.Get(path).Want(404)
	}
	c.Get(debug+"/debug/vars", "Host", "evil.example").Want(421)
	c.shutDown()
	c.wantAborted(debug + "/debug/vars")
}
