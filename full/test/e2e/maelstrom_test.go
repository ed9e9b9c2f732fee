package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"dongne/full/internal/serve/servetest"

	"github.com/chromedp/chromedp"
)

// These tests run the harness with nodes in other languages, and open its reports in a browser. The
// runs are mostly idle, so they run concurrently.

const examples = "../../maelstrom/examples"

// A harnessRun is one run of "maelstrom test", and its expected result.
type harnessRun struct {
	name       string
	bin        string
	args       []string // arguments of maelstrom test
	wantCode   int
	wantOutput []string // substrings of the output
}

// maxConcurrentRuns limits how many runs execute at the same time. The runs are mostly idle, but
// starting their nodes takes CPU time. The harness fails a run if a node does not start within 30
// seconds, which could happen if all runs started together.
const maxConcurrentRuns = 6

// runAll executes the runs concurrently, and checks their exit codes and output. The runs write
// their reports under reportRoot. runAll returns the directory of each run's report, relative to
// reportRoot, or "" for a run without a report.
func runAll(t *testing.T, harness, reportRoot string, runs ...harnessRun) (reports []string) {
	t.Helper()
	outputs := make([]string, len(runs))
	codes := make([]int, len(runs))
	path := "PATH=" + pythonDir(t) + ":" + os.Getenv("PATH")
	var running sync.WaitGroup
	semaphore := make(chan bool, maxConcurrentRuns)
	for i, run := range runs {
		running.Go(func() {
			semaphore <- true
			defer func() { <-semaphore }()
			args := append([]string{"test", "--store", reportRoot, "--bin", run.bin}, run.args...)
			// Clear PYTHONUNBUFFERED, because with unbuffered output a node that forgets to flush
			// would pass.
			p := &servetest.Process{Binary: harness, Env: []string{"PYTHONUNBUFFERED=", path}}
			result := p.Run(t, args...)
			outputs[i], codes[i] = result.Stdout+result.Stderr, result.Code
		})
	}
	running.Wait()
	for i, run := range runs {
		t.Run(run.name, func(t *testing.T) {
			if codes[i] != run.wantCode {
				t.Fatalf("exit code %d, want %d\n%s", codes[i], run.wantCode, outputs[i])
			}
			for _, want := range run.wantOutput {
				if !strings.Contains(outputs[i], want) {
					t.Errorf("the output lacks %q:\n%s", want, outputs[i])
				}
			}
		})
		_, report, _ := strings.Cut(outputs[i], "Report: "+reportRoot+"/")
		report, _, _ = strings.Cut(report, "index.html\n")
		reports = append(reports, report)
	}
	return reports
}

// pythonDir returns the directory of the real Python executable. The python3 on the PATH may be a
// wrapper script that is ten times slower to start.
func pythonDir(t *testing.T) string {
	t.Helper()
	return runIn(t, root, nil, "python3", "-c", "import os, sys; print(os.path.dirname(sys.executable), end='')")
}

// TestPythonAndJavaScriptExamplesPass runs the example nodes with and without partitions.
func TestPythonAndJavaScriptExamplesPass(t *testing.T) {
	t.Parallel()
	requireProgram(t, "python3", "python3")
	requireProgram(t, "node", "nodejs")
	harness := servetest.Program(t, "dongne/full/maelstrom")
	var runs []harnessRun
	for _, language := range []string{"python/%s.py", "javascript/%s.js"} {
		bin := func(name string) string { return filepath.Join(examples, fmt.Sprintf(language, name)) }
		runs = append(runs,
			harnessRun{
				name: bin("echo"),
				bin:  bin("echo"),
				args: []string{
					"-w", "echo", "--node-count", "2", "--time-limit", "2", "--rate", "30",
				},
				wantOutput: []string{"VALID"},
			},
			harnessRun{
				name: bin("unique_ids"),
				bin:  bin("unique_ids"),
				args: []string{
					"-w", "unique-ids", "--node-count", "3", "--time-limit", "2",
					"--rate", "200", "--nemesis", "partition", "--availability", "total",
				},
				wantOutput: []string{"VALID"},
			},
			harnessRun{
				name: bin("broadcast"),
				bin:  bin("broadcast"),
				args: []string{
					"-w", "broadcast", "--node-count", "5", "--time-limit", "4",
					"--rate", "20", "--nemesis", "partition", "--nemesis-interval", "2",
				},
				wantOutput: []string{"VALID", "start-partition"},
			})
	}
	for _, language := range []string{"python/%s.py", "javascript/%s.js"} {
		// A concurrency of "2n" means two clients per node.
		for _, c := range []struct{ program, workload, rate, concurrency string }{
			{"bank", "bank", "20", "1n"}, {"g_set", "g-set", "40", "1n"},
			{"kafka", "kafka", "40", "2n"}, {"lin_kv", "lin-kv", "40", "4n"},
			{"txn", "txn-list-append", "20", "1n"}, {"txn", "txn-rw-register", "20", "1n"},
		} {
			bin := filepath.Join(examples, fmt.Sprintf(language, c.program))
			runs = append(runs,
				harnessRun{
					name: bin + " for " + c.workload,
					bin:  bin,
					args: []string{
						"-w", c.workload, "--node-count", "2", "--time-limit", "3",
						"--recovery", "2", "--rate", c.rate, "--concurrency", c.concurrency,
					},
					wantOutput: []string{"VALID"},
				})
		}
	}
	for bin, workloadArgs := range map[string][]string{
		"python/g_counter.py":   {"-w", "g-counter", "--staleness", "0"},
		"javascript/counter.js": {"-w", "pn-counter"},
	} {
		bin = filepath.Join(examples, bin)
		runs = append(runs,
			harnessRun{
				name: bin,
				bin:  bin,
				args: append(
					workloadArgs, "--node-count", "3", "--time-limit", "4", "--rate", "50",
					"--recovery", "3", "--nemesis", "partition", "--nemesis-interval", "2"),
				wantOutput: []string{"VALID", "start-partition"},
			})
	}
	runAll(t, harness, t.TempDir(), runs...)
}

// TestManyNodes runs 200 nodes as processes, and 5,000 in the simulator.
func TestManyNodes(t *testing.T) {
	t.Parallel()
	harness := servetest.Program(t, "dongne/full/maelstrom")
	for _, args := range [][]string{
		{"test", "-w", "echo", "--node-count", "200", "--time-limit", "2", "--rate", "400"},
		{"sim", "-w", "echo", "--node-count", "5000", "--time-limit", "2", "--rate", "2500"},
	} {
		out := runIn(t, root, nil, harness, append(args, "--store", t.TempDir())...)
		if !strings.Contains(out, "VALID") {
			t.Errorf("maelstrom %q did not print VALID:\n%.3000s", args, out)
		}
	}
}

// modifiedExample writes a copy of an example with one replacement, and returns its path.
func modifiedExample(t *testing.T, name, old, new string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(examples, name))
	if err != nil {
		t.Fatal(err)
	}
	if strings.Count(string(text), old) != 1 {
		t.Fatalf("%q occurs %d times in %s, want once", old, strings.Count(string(text), old), name)
	}
	path := filepath.Join(t.TempDir(), filepath.Base(name))
	if err := os.WriteFile(path, []byte(strings.Replace(string(text), old, new, 1)), 0o755); err != nil {
		t.Fatal(err)
	}
	return path
}

// TestHarnessExplainsNodeMistakes adds typical bugs to the examples. The harness must detect each
// one, and explain where it is and how to fix it.
func TestHarnessExplainsNodeMistakes(t *testing.T) {
	t.Parallel()
	requireProgram(t, "python3", "python3")
	requireProgram(t, "node", "nodejs")
	harness := servetest.Program(t, "dongne/full/maelstrom")
	echo := []string{"-w", "echo", "--node-count", "2", "--time-limit", "2", "--rate", "30"}
	broadcast := []string{
		"-w", "broadcast", "--node-count", "3", "--time-limit", "3", "--rate", "40", "--recovery", "3",
	}
	partitioned := append(broadcast[:len(broadcast):len(broadcast)], "--nemesis", "partition",
		"--nemesis-interval", "10", "--nemesis-seed", "2", "--topology", "total")
	counter := []string{
		"-w", "g-counter", "--node-count", "3", "--time-limit", "3", "--rate", "100", "--recovery", "2",
	}
	modifiedEcho := func(old, new string) string { return modifiedExample(t, "python/echo.py", old, new) }
	runAll(t, harness, t.TempDir(),
		harnessRun{
			name: "ignores a failed cas",
			bin: modifiedExample(t, "python/g_counter.py",
				`if answer["type"] == "cas_ok":`,
				`if True:`),
			args:       counter,
			wantCode:   1,
			wantOutput: []string{"final read", "the acknowledged adds sum to"},
		},
		harnessRun{
			name: "prints on stdout",
			bin: modifiedEcho(
				`    request = message["body"]`,
				`    request = message["body"]; print("got", request["type"], flush=True)`),
			args:     echo,
			wantCode: 1,
			wantOutput: []string{
				"n0 printed a line on stdout that is not a valid message: byte 1: invalid JSON",
				"write logs to stderr",
				"| got init",
			},
		},
		harnessRun{
			name: "JavaScript prints on stdout",
			bin: modifiedExample(t, "javascript/echo.js",
				"  } else {",
				"  } else {\n    console.log(`answering ${src}`);"),
			args:     echo,
			wantCode: 1,
			wantOutput: []string{
				"printed a line on stdout that is not a valid message",
				"| answering c",
			},
		},
		harnessRun{
			name:       "does not flush",
			bin:        modifiedEcho("}), flush=True)", "}))"),
			args:       echo,
			wantCode:   255,
			wantOutput: []string{"Does it flush its output after each message?"},
		},
		harnessRun{
			name:     "omits the newline",
			bin:      modifiedEcho("}), flush=True)", "}), end='', flush=True)"),
			args:     echo,
			wantCode: 255,
			wantOutput: []string{
				"the node printed a message without a trailing newline",
				`{"src": "n`,
			},
		},
		harnessRun{
			name:       "prints no JSON",
			bin:        modifiedEcho("print(json.dumps({", "print(({"),
			args:       echo,
			wantCode:   255,
			wantOutput: []string{"JSON needs double quotes: in Python, print json.dumps(message)"},
		},
		harnessRun{
			name: "does not reply",
			bin: modifiedEcho(
				`    send(message["src"], reply)`,
				`    if not reply.get("echo", "").endswith(tuple("13579")): send(message["src"], reply)`),
			args:     echo,
			wantCode: 1,
			wantOutput: []string{
				`did not echo a request: the request with "Please echo `,
				"timed out at",
			},
		},
		harnessRun{
			name: "replies to another request",
			bin: modifiedEcho(
				`{"in_reply_to": request["msg_id"]}`,
				`{"in_reply_to": request["msg_id"] + (request["type"] == "echo")}`),
			args:     echo,
			wantCode: 1,
			wantOutput: []string{
				`a reply refers to a request that was never sent: "in_reply_to" is 2`,
				` did not echo a request: the request with "Please echo `,
			},
		},
		harnessRun{
			name:     "wrong type",
			bin:      modifiedEcho(`"echo_ok"`, `"echo"`),
			args:     echo,
			wantCode: 1,
			wantOutput: []string{
				`the reply to echo has type "echo", but it must have type "echo_ok"`,
			},
		},
		harnessRun{
			name: "extra field",
			bin: modifiedEcho(
				`reply["type"] = "echo_ok"`,
				`reply["type"] = "echo_ok"; reply["debug"] = 1`),
			args:       echo,
			wantCode:   1,
			wantOutput: []string{`echo_ok has an unexpected field "debug"`},
		},
		harnessRun{
			name: "string instead of a number",
			bin: modifiedEcho(
				`{"in_reply_to": request["msg_id"]}`,
				`{"in_reply_to": request["msg_id"] if request["type"] == "init" else str(request["msg_id"])}`),
			args:       echo,
			wantCode:   1,
			wantOutput: []string{`"in_reply_to"`},
		},
		harnessRun{
			name: "no body",
			bin: modifiedEcho(
				`"dest": dest, "body": body}`,
				`"dest": dest, **(body if body["type"] != "init_ok" else {"body": body})}`),
			args:       echo,
			wantCode:   1,
			wantOutput: []string{"unexpected field ", "move it into the body"},
		},
		harnessRun{
			name: "crashes",
			bin: modifiedEcho(
				`reply["echo"] = request["echo"]`,
				`reply["echo"] = request["ehco"]`),
			args:       echo,
			wantCode:   1,
			wantOutput: []string{"exited unexpectedly: exit status 1", "| stderr: KeyError: 'ehco'"},
		},
		harnessRun{
			name:     "cannot start",
			bin:      modifiedEcho("import sys", "import sys, no_such_module"),
			args:     echo,
			wantCode: 255,
			wantOutput: []string{
				"the process exited (exit status 1) before it replied to init",
				"No module named 'no_such_module'",
			},
		},
		harnessRun{
			name: "no topology",
			bin: modifiedExample(t, "python/broadcast.py",
				`return {"type": "topology_ok"}`,
				`print("what is that?", file=sys.stderr)`),
			args:       broadcast,
			wantCode:   255,
			wantOutput: []string{`did not reply to "topology" within `, "stderr: what is that?"},
		},
		harnessRun{
			name: "unknown destination",
			bin: modifiedEcho(
				`    send(message["src"], reply)`,
				`    send(message["src"], reply); send("n9", reply)`),
			args:       echo,
			wantCode:   1,
			wantOutput: []string{`sent a message to "n9", which does not exist`},
		},
		harnessRun{
			name: "string instead of an array",
			bin: modifiedExample(t, "python/broadcast.py",
				`"messages": values}`,
				`"messages": str(values)}`),
			args:       broadcast,
			wantCode:   1,
			wantOutput: []string{`"messages" of read_ok must be an array, not "[`},
		},
		harnessRun{
			name:       "sends once",
			bin:        filepath.Join(examples, "python/naive_broadcast.py"),
			args:       partitioned,
			wantCode:   1,
			wantOutput: []string{"final read at", "(acknowledged by"},
		},
		harnessRun{
			name: "loses a value",
			bin: modifiedExample(t, "javascript/broadcast.js",
				"values.add(v)",
				"v === 5 || values.add(v)"),
			args:       broadcast,
			wantCode:   1,
			wantOutput: []string{"missing 5 (acknowledged by"},
		},
	)
}

// serveReports starts maelstrom serve, and returns its address.
func serveReports(t *testing.T, harness, store string) string {
	t.Helper()
	p := &servetest.Process{Binary: harness, Args: []string{"serve", "--port", "0", "--store", store}}
	p.Launch(t)
	return p.AwaitLine(t, `http://\S+`)[0]
}

const loadedImageCountJS = `[...document.images].every((i) => i.complete && i.naturalWidth > 0) && document.images.length`

// checkReportLayout saves screenshots in light, in dark and at a phone's width, and checks for
// horizontal overflow at that width.
func (p *tab) checkReportLayout(page string) {
	p.t.Helper()
	p.screenshot(page + "-light")
	p.setColorScheme("dark")
	p.screenshot(page + "-dark")
	p.do(chromedp.EmulateViewport(400, 900))
	if pageWidth := eval[int](p, "document.documentElement.scrollWidth"); pageWidth > 400 {
		p.t.Errorf("%s: the page is %d px wide on a 400 px screen", page, pageWidth)
	}
	p.screenshot(page + "-narrow")
	p.do(chromedp.EmulateViewport(1280, 800))
	p.setColorScheme("light")
}

// TestMaelstromReports opens the reports of one passing and two failing runs in a browser, and checks the
// verdicts, reasons and plots. A node's output must be shown as text, never as HTML.
func TestMaelstromReports(t *testing.T) {
	t.Parallel()
	requireProgram(t, "python3", "python3")
	browser := newBrowser(t)
	harness := servetest.Program(t, "dongne/full/maelstrom")
	markup := modifiedExample(t, "python/broadcast.py", `    kind = body["type"]`,
		"    kind = body[\"type\"]\n    print('heard <b>', kind, file=sys.stderr)\n"+
			"    if kind == \"read\":\n        print('<script>document.title = \"taken\"</script>', flush=True)")
	args := func(more ...string) []string {
		return append([]string{
			"-w", "broadcast", "--node-count", "3", "--time-limit", "2", "--rate", "40", "--recovery", "3",
		}, more...)
	}
	store := t.TempDir()
	reports := runAll(t, harness, store,
		harnessRun{
			name: "passes",
			bin:  filepath.Join(examples, "python/broadcast.py"),
			args: args(
				"--nemesis", "partition", "--nemesis-interval", "3",
				"--topology", "total"),
		},
		harnessRun{
			name:       "forgets",
			bin:        harness,
			args:       args("--", "node", "mutant", "broadcast-forgetful"),
			wantCode:   1,
			wantOutput: []string{"missing 7 "},
		},
		harnessRun{
			name:     "prints markup",
			bin:      markup,
			args:     args(),
			wantCode: 1,
		})
	base := serveReports(t, harness, store) + "/"
	openReport := func(name string, i int) *tab { return newTab(t, browser, name, base+reports[i]) }

	list := newTab(t, browser, "list", base)
	list.waitFor("all runs", `document.querySelectorAll('td.verdict').length === 3`)
	list.waitFor("their verdicts",
		`document.querySelectorAll('td.verdict.pass').length === 1 && document.querySelectorAll('td.verdict.fail').length === 2`)
	list.checkReportLayout("list")
	list.runJS(`document.querySelector('td.verdict.pass').closest('tr').querySelector('a').click()`)
	list.waitFor("the run's report", `document.querySelector('.banner.pass')`)

	checkPassedReport(t, openReport("passed", 0))

	forgot := openReport("forgot", 1)
	forgot.waitFor("the verdict", `document.querySelector('.banner.fail .verdict')?.textContent === 'Failed'`)
	forgot.waitFor("the reason",
		`document.querySelector('.banner li').textContent.includes('missing 7 (acknowledged by')`)
	forgot.waitFor("the plots and the diagrams of the failure", loadedImageCountJS+" > 3")
	forgot.runJS(`document.querySelector('.banner li a').click()`)
	forgot.waitFor("the diagram at the time of the reason", inDiagram(`frame.defaultView.scrollY > 1000`))
	forgot.checkReportLayout("report")

	printed := openReport("printed", 2)
	printed.waitFor("the reason",
		`document.querySelector('.banner li').textContent.includes('printed a line on stdout that is not a valid message')`)
	printed.waitFor("the line as text",
		`document.querySelector('.finding pre').textContent.includes('<script>document.title')`)
	if title := eval[string](printed, "document.title"); title != "broadcast: Failed" {
		t.Errorf("document.title = %q, want broadcast: Failed", title)
	}
	checkLogSearch(printed)
	printed.checkReportLayout("report")

	list.runJS(`setTimeout(() => history.back())`) // the evaluation must return before the page is gone
	list.waitFor("all runs again", `document.querySelectorAll('input[name=run]').length === 3`)
	list.runJS(
		`document.querySelectorAll('input[name=run]').forEach((run, i) => { run.checked = i > 0; }), document.querySelector('form button').click()`)
	list.waitFor("two runs side by side",
		`location.pathname === '/compare' && document.querySelectorAll('td.verdict').length === 2 && `+
			loadedImageCountJS+` === 6`)
	// Even a very large number must fit on the page.
	eval[string](list, `document.querySelector('td.number').textContent = '× 1,234,567,890'`)
	list.checkReportLayout("compared")
}

// checkLogSearch searches the nodes' standard error output in a report.
func checkLogSearch(page *tab) {
	search := func(word string) {
		eval[bool](page, fmt.Sprintf(`(() => {
			const search = document.querySelector('#search');
			search.value = %q;
			search.dispatchEvent(new Event('input'));
			return true;
		})()`, word))
	}
	search("<B> topology")
	page.waitFor("a line of each node",
		`document.querySelector('#found').textContent === '3 lines' && document.querySelectorAll('.log[open] mark').length === 3`)
	page.waitFor("markup as text", `document.querySelector('.log mark').textContent === '<b> topology'`)
	search("no such line")
	page.waitFor("no line",
		`document.querySelector('#found').textContent === '0 lines' && document.querySelectorAll('.log:not([hidden])').length === 0`)
	search("")
	page.waitFor("all lines again",
		`document.querySelectorAll('.log:not([hidden])').length === 3 && document.querySelector('.log pre').textContent.includes('heard <b> init')`)
}

// inDiagram wraps a JavaScript expression so that, within the expression, the variable "frame" is
// the document of the diagram's iframe.
func inDiagram(expression string) string {
	return `((frame) => ` + expression + `)(document.querySelector('iframe[name=diagram]').contentDocument)`
}

// checkPassedReport checks the report of a passing run with a partition.
func checkPassedReport(t *testing.T, page *tab) {
	page.waitFor("the verdict", `document.querySelector('.banner.pass .verdict')?.textContent === 'Passed'`)
	page.waitFor("the plots", loadedImageCountJS+" === 3")
	page.waitFor("the diagram",
		inDiagram(`frame.querySelectorAll('g path').length > 20 && !frame.getElementById('tools').hidden`))
	page.waitFor("the shaded partition", inDiagram(`frame.querySelectorAll('.fault').length > 0`))
	text := eval[string](page, "document.body.innerText")
	if !strings.Contains(text, "partition") || !strings.Contains(text, "stable latency") {
		t.Errorf("the page does not mention the partition or the stable latency:\n%s", text)
	}
	page.checkReportLayout("report")
	checkDiagram(page)
	page.runJS(`document.querySelector('a[href="timeline.html"]').click()`)
	page.waitFor("the timeline",
		`location.pathname.endsWith('/timeline.html') && document.body.innerText.includes('0 → n0')`)
	page.screenshot("timeline")
}

// checkDiagram filters the diagram to gossip messages, zooms in, and opens one message's causal
// chain.
func checkDiagram(page *tab) {
	const shown = `[...frame.querySelectorAll('g[data-m]')].filter((g) => g.style.display !== 'none')`
	before := eval[float64](page, inDiagram(`frame.querySelector('svg').getBoundingClientRect().height`))
	eval[bool](page, inDiagram(`(() => {
		const kind = frame.getElementById('kind');
		kind.value = 'gossip';
		kind.dispatchEvent(new Event('change'));
		return true;
	})()`))
	page.waitFor("only gossip messages",
		inDiagram(shown+`.length > 0 && `+shown+`.every((g) => g.dataset.kind === 'gossip')`))
	page.waitFor("fewer rows",
		inDiagram(fmt.Sprintf(`frame.querySelector('svg').getBoundingClientRect().height < %f`, before)))
	page.waitFor("only the nodes' columns",
		inDiagram(`/^n+$/.test([...frame.querySelectorAll('.name')].map((name) => name.style.display === 'none' ? '' : name.textContent[0]).join(''))`))
	eval[bool](page, inDiagram(`(frame.getElementById('closer').click(), true)`))
	eval[bool](page,
		inDiagram(`(frame.querySelector('text[data-m="' + `+shown+
			`.find((g) => g.dataset.cause).dataset.m + '"]').dispatchEvent(new MouseEvent('click', { bubbles: true })), true)`))
	page.waitFor("the message's causal chain",
		inDiagram(`frame.querySelectorAll('#chain li').length > 1 && /^c\d+ → n\d/.test(frame.querySelector('#chain li').textContent)`))
	page.runJS(`document.querySelector('#messages').scrollIntoView()`)
	page.screenshot("diagram")
}
