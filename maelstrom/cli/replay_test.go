package cli

import "testing"

// The replay command starts the harness in the same way as the original command.
func TestCalledAs(t *testing.T) {
	const built = "go-build123/b001/exe/maelstrom"
	for _, c := range []struct {
		args, parent []string
		version      string
		want         string
	}{
		{[]string{"maelstrom", "test"}, []string{"bash"}, "v1.2.3", "maelstrom"},
		{[]string{"mael", "test"}, []string{""}, "", "mael"},
		{[]string{"../my bin/maelstrom", "test"}, []string{"-bash"}, "(devel)", "'../my bin/maelstrom'"},
		{
			[]string{built, "test", "-w", "echo"},
			[]string{"go", "run", "./maelstrom", "test", "-w", "echo"},
			"(devel)", "go run ./maelstrom",
		},
		{
			[]string{built, "test"},
			[]string{"/usr/local/go/bin/go", "run", "-race", ".", "test"},
			"(devel)", "go run -race .",
		},
		{
			[]string{"cache/maelstrom", "test"},
			[]string{"go", "tool", "-modfile=my tools.mod", "maelstrom", "test"},
			"v0.0.0", "go tool '-modfile=my tools.mod' maelstrom",
		},
		{[]string{"bin/maelstrom", "test"}, []string{"go", "generate"}, "v0.0.0", "bin/maelstrom"},
		{[]string{built, "test"}, []string{""}, "(devel)", "go run ./maelstrom"},
		{[]string{built, "test"}, []string{""}, "v0.0.0", "go tool maelstrom"},
	} {
		if got := calledAs(c.args, c.parent, c.version); got != c.want {
			t.Errorf("calledAs(%q, %q, %s) = %s, want %s", c.args, c.parent, c.version, got, c.want)
		}
	}
}
