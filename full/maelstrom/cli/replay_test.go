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
		// The program was started directly.
		{args: []string{"maelstrom", "test"}, parent: []string{"bash"}, version: "v1.2.3", want: "maelstrom"},
		{args: []string{"mael", "test"}, parent: []string{""}, want: "mael"},
		{
			args:    []string{"../my bin/maelstrom", "test"},
			parent:  []string{"-bash"},
			version: "(devel)",
			want:    "'../my bin/maelstrom'",
		},
		// The parent is the go command, and passed its last arguments on.
		{
			args:    []string{built, "test", "-w", "echo"},
			parent:  []string{"go", "run", "./maelstrom", "test", "-w", "echo"},
			version: "(devel)",
			want:    "go run ./maelstrom",
		},
		{
			args:    []string{built, "test"},
			parent:  []string{"/usr/local/go/bin/go", "run", "-race", ".", "test"},
			version: "(devel)",
			want:    "go run -race .",
		},
		{
			args:    []string{"cache/maelstrom", "test"},
			parent:  []string{"go", "tool", "-modfile=my tools.mod", "maelstrom", "test"},
			version: "v0.0.0",
			want:    "go tool '-modfile=my tools.mod' maelstrom",
		},
		// The parent is the go command, but has different arguments.
		{
			args:    []string{"bin/maelstrom", "test"},
			parent:  []string{"go", "generate"},
			version: "v0.0.0",
			want:    "bin/maelstrom",
		},
		// The parent is unknown, so the version decides.
		{args: []string{built, "test"}, parent: []string{""}, version: "(devel)", want: "go run ./maelstrom"},
		{args: []string{built, "test"}, parent: []string{""}, version: "v0.0.0", want: "go tool maelstrom"},
	} {
		if got := calledAs(c.args, c.parent, c.version); got != c.want {
			t.Errorf("calledAs(%q, %q, %s) = %s, want %s", c.args, c.parent, c.version, got, c.want)
		}
	}
}
