package cli

import (
	"os"
	"strings"
	"testing"

	"dongne/full/internal/terminal"
	"dongne/full/internal/testutil/testcheck"
)

func TestLoadEncodings(t *testing.T) {
	t.Chdir(t.TempDir())
	ascii := strings.Repeat(`{"title":"Chair"}`+"\n", 2*batchLines)
	asciiThenCP1252 := ascii + "{\"title\":\"K\xfchlschrank\"}\n"
	// The file "late" has its first non-ASCII byte in line 10001, after two full batches.
	for name, text := range map[string]string{"ascii": ascii, "late": asciiThenCP1252} {
		testcheck.NoError(t, os.WriteFile(name, []byte(text), 0o600))
	}
	for _, test := range []struct {
		args, stdin  string
		wantRequests int
		wantMessages []string
	}{
		// Files are checked before anything is sent. Standard input can be read only once, so its
		// first two batches are stored before the error is found.
		{"load ascii late", "", 0,
			[]string{"late: line 10001: the text at", "-encoding cp949", "Nothing was stored"}},
		{"load -", asciiThenCP1252, 2, []string{"line 10001: the text at", "10,000 listings stored so far"}},
		{"load -", "title,region\n\xc0\xc7\xc0\xda,x\n", 0, []string{"line 2: ", `"-encoding cp949"`}},
		{"load -regions -", "{\"name\":\"K\xf6ln\"}", 0, []string{"line 1: the text at"}},
		{"load -encoding gbk late", "", 0, []string{"iconv -f GBK -t UTF-8"}},
	} {
		s := &fakeServer{}
		code, _, stderr := run(t, s, test.stdin, strings.Fields(test.args)...)
		for _, want := range test.wantMessages {
			if code != terminal.ExitFailed || len(s.bodies) != test.wantRequests || !strings.Contains(stderr, want) {
				t.Errorf("%s: code %d after %d requests: %s; want %d requests and %s",
					test.args, code, len(s.bodies), stderr, test.wantRequests, want)
			}
		}
	}
	s := &fakeServer{}
	code, _, stderr := run(t, s, "", "load", "-encoding", "CP1252", "late")
	if code != terminal.ExitOK || string(s.bodies[2]) != `{"title":"Kühlschrank"}`+"\n" {
		t.Errorf("load -encoding CP1252 exited with %d and printed %q, want success and the title in UTF-8",
			code, stderr)
	}
}
