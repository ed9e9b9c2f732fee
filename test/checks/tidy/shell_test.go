package tidy

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const (
	singleQuoted = `'[^']*'|\\(?s:.)` // an escaped character is just as literal
	doubleQuoted = `"(?:\\(?s:.)|[^"\\])*"`
	commandStart = `(?:^|[;&|({]\s*)`

	// Outside a code block, only the name of a program shows that a text is a command.
	programCall = `(?:\w+=\S* )*(?:curl|docker|dongne|geo|git|go|kubectl|logs|maelstrom|pay|search) `
)

var (
	shellLanguages = []string{"", "sh", "bash", "zsh", "shell", "console"}

	inlineCode     = regexp.MustCompile("`([^`]*)`")
	inlineCommand  = regexp.MustCompile(`^` + programCall)
	commentCommand = regexp.MustCompile(`(?m)^//\t(` + programCall + `.*)`)
	prompt         = regexp.MustCompile(`(?m)^ *\$ `)
	quoted         = regexp.MustCompile(singleQuoted + `|` + doubleQuoted)
	hereDocument   = regexp.MustCompile(`(?:^|[^<])<<-? *(['"]?)(\w+)`)

	// A command continues on the next line inside quotes, and after \, | or &&.
	firstCommand = regexp.MustCompile(`^(?:` + quoted.String() + `|(?:\||&&) *\n|.)*`)

	// The shell matches no file names against leading assignments, or the ? and * in parameters.
	notPattern = regexp.MustCompile(`^(?:export )?(?:\w+=\S*\s*)+|\$[?*]|\$\{[^}]*\}`)
)

// A pitfall is syntax that default interactive zsh does not read as a bash script would.
type pitfall struct {
	pattern *regexp.Regexp
	advice  string
}

var (
	modifier = pitfall{regexp.MustCompile(`\$\w+(:[A-Za-z&]|\[)`),
		"zsh reads a modifier or subscript after a variable; write ${NAME}"}
	history = pitfall{regexp.MustCompile(`(^|[^$])![^\s=(]`),
		"! starts a history expansion; put it in single quotes"}
	filePattern = pitfall{regexp.MustCompile(`[?*]|\[[^\s[]`),
		"zsh fails if ?, * or [ matches no file; quote the word"}
	unquotedPitfalls = []pitfall{
		{regexp.MustCompile(`(^|[\s;])#`),
			"# starts no comment in zsh; use prose, or $ sudo for a root prompt"},
		{regexp.MustCompile(`\s=[^\s~]`),
			"zsh replaces =NAME with the path of a program; quote the word"},
		{regexp.MustCompile(`\$\{\w+:?[-+][^}]*\s`),
			"zsh does not split an expansion into words; write one for each word"},
		{regexp.MustCompile(commandStart +
			`(export |local |for )?(path|status|argv|options|commands|USERNAME)(=| in )`),
			"this variable is special in zsh; rename it"},
		{regexp.MustCompile(commandStart + `(read( -\w+)* -\w*[anp]|shopt|mapfile|readarray)\b`),
			"only bash has this builtin or option"},
	}
)

// A shellCommand is a documented command. It includes its here-document, unless the delimiter is
// quoted and the shell therefore expands nothing in it.
type shellCommand struct {
	text, hereDocument string
}

// blockCommands returns the commands in a shell block. If the block has a prompt, the other lines
// are output, except that a line with a leading # counts as a command.
func blockCommands(block string) (commands []shellCommand) {
	isTranscript := prompt.MatchString(block)
	for block != "" {
		block = strings.TrimLeft(block, " ")
		rest, hasPrompt := strings.CutPrefix(block, "$ ")
		if isTranscript && !hasPrompt && !strings.HasPrefix(block, "# ") {
			_, block, _ = strings.Cut(block, "\n")
			continue
		}
		command := shellCommand{text: firstCommand.FindString(rest)}
		block = strings.TrimPrefix(rest[len(command.text):], "\n")
		if match := hereDocument.FindStringSubmatch(command.text); match != nil {
			var body string
			body, block = cutHereDocument(block, match[2])
			if match[1] == "" {
				command.hereDocument = body
			}
		}
		commands = append(commands, command)
	}
	return commands
}

// cutHereDocument returns the text before and after the line that holds only the delimiter.
func cutHereDocument(text, delimiter string) (body, rest string) {
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if strings.TrimSpace(line) == delimiter {
			return strings.Join(lines[:i], "\n"), strings.Join(lines[i+1:], "\n")
		}
	}
	return text, ""
}

// documentedCommands returns the commands in the comments of a Go file, or in the shell blocks and
// inline code of a page or spec. A block without a language is a shell block, but a script with a
// #! line is a file and is never pasted into a shell.
func documentedCommands(f file) (commands []shellCommand) {
	if path.Ext(f.name) == ".go" {
		for _, match := range commentCommand.FindAllStringSubmatch(f.text, -1) {
			commands = append(commands, shellCommand{text: match[1]})
		}
		return commands
	}
	for _, block := range fencedCode.FindAllString(f.text, -1) {
		language, code, _ := strings.Cut(strings.Trim(block, " `"), "\n")
		if slices.Contains(shellLanguages, language) && !strings.HasPrefix(code, "#!") {
			commands = append(commands, blockCommands(code)...)
		}
	}
	prose := fencedCode.ReplaceAllString(f.text, "")
	for _, match := range inlineCode.FindAllStringSubmatch(prose, -1) {
		if inlineCommand.MatchString(match[1]) {
			commands = append(commands, shellCommand{text: match[1]})
		}
	}
	return commands
}

// zshProblems reports the documented commands that fail or differ when they are pasted into zsh.
func zshProblems(f file) (problems []string) {
	for _, command := range documentedCommands(f) {
		report := func(p pitfall, text string) {
			if p.pattern.MatchString(text) {
				problems = append(problems, fmt.Sprintf("%q: %s", command.text, p.advice))
			}
		}
		expanded := quoted.ReplaceAllStringFunc(command.text, hideLiteral)
		unquoted := quoted.ReplaceAllString(command.text, "_")
		report(modifier, expanded+"\n"+command.hereDocument)
		report(history, expanded)
		report(filePattern, notPattern.ReplaceAllString(unquoted, "_"))
		for _, p := range unquotedPitfalls {
			report(p, unquoted)
		}
	}
	return problems
}

// hideLiteral empties a quoted text, unless it is in double quotes, where the shell expands it.
func hideLiteral(text string) string {
	if text[0] == '"' {
		return text
	}
	return "''"
}

func TestCommandsCanBePastedIntoZsh(t *testing.T) {
	documentation := regexp.MustCompile(`(\.md|\.go|openapi\.yaml)$`)
	var files []file
	for _, f := range allFiles() {
		if documentation.MatchString(f.name) && !strings.Contains(f.name, "testdata/") {
			files = append(files, f)
		}
	}
	rule(zshProblems).check(t, files)
}

func TestZshRuleReportsBadCommands(t *testing.T) {
	for commands, want := range map[string]string{
		"go run .    # chat's gossip":            "no comment",
		"$ cd a\n# then\n$ ls":                   "no comment",
		"# apt install a":                        "root prompt",
		"$ curl \\\n    host/a?b=1":              "matches no file",
		"$ ls |\n    jq .items[0]":               "matches no file",
		"docker run -e A=b?c app":                "matches no file",
		`echo "it's $SECRET:admin, isn't it"`:    "modifier",
		"$ cat <<END\nA=$SECRET:auth\nEND":       "modifier",
		`echo "$A[1]"`:                           "subscript",
		`curl -d "hello!"`:                       "history",
		"echo =a":                                "=NAME",
		`f() { curl ${1:+-d "$1"}; }`:            "split",
		"cd a; path=b":                           "special",
		"read -r -p Name name":                   "only bash",
		"cat <<'END'\nit's\nEND\nls # it's here": "no comment",
	} {
		rule(zshProblems).wantProblems(t, file{"a.md", "```\n" + commands + "\n```"}, want)
	}
	rule(zshProblems).wantProblems(t, file{"a.md", "`a` or `curl host/a?b`"}, "matches no file")
	rule(zshProblems).wantProblems(t, file{"a.go", "//\tgo run . # start"}, "no comment")
}

func TestZshRuleAcceptsGoodCommands(t *testing.T) {
	const page = `Use ~GET /a?b=1~ or ~curl 'host/a?b=1'~.
~~~
$ curl -d '# a!b $A:a' -H "B: # it's *" host/#fragment -d status=1 \# \
    'host/a?b[]=1'
{"it's": [1]} # output? yes!
$ cat <<'END'
# $A:a *
END
$ curl -d '{"a":
    [1], "b": " # c"}' host
~~~
  ~~~sh
  export STORE=postgres://host/db?sslmode=require
  [ "$A" != b ] && echo "${A}:admin" $A:8080 "${@:2}" $? $#
  cat <<END
  # a: [b?]
  END
  ~~~
~~~sh
#!/bin/sh
ls * # a script
~~~
~~~yaml
a: [b] # not shell
~~~`
	rule(zshProblems).wantProblems(t, file{"a.md", strings.ReplaceAll(page, "~", "`")})
}
