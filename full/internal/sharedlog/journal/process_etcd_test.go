//go:build system

package journal_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dongne/full/internal/backup"
	"dongne/full/internal/serve"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/sharedlog/journal"
	"dongne/full/internal/sharedlog/store"
	"dongne/full/internal/testserver/etcd/etcdtest"
)

// The test binary is also a service. POST /notes/boom panics. With EXIT_ON_BOOM, the process exits
// instead, after it has written the change.
func TestMain(m *testing.M) {
	vars := slices.Concat(serve.Common("notes", 0), store.Vars, journal.Vars)
	servetest.Main(m, serve.Program{
		Vars:     vars,
		Run:      runService,
		Commands: []serve.Command{backup.Command("notes", vars, nil)},
	}.Main)
}

func runService(ctx context.Context, getenv func(string) string, stdout io.Writer) error {
	config := buggyConfig()
	config.Logger = slog.New(slog.NewJSONHandler(stdout, nil))
	config.CompactAfter = 20 * time.Millisecond
	if apply := config.Apply; os.Getenv("EXIT_ON_BOOM") != "" {
		config.Apply = func(n *notes, at time.Time, e edit) (int, error) {
			if e.Add.Text == "boom" {
				os.Exit(3)
			}
			return apply(n, at, e)
		}
	}
	db, err := journal.OpenDB(ctx, getenv, config)
	if err != nil {
		return err
	}
	routes := map[string]serve.Handler{
		"POST /notes/{text}": func(w http.ResponseWriter, r *http.Request) error {
			id, err := db.Propose(r.Context(), edit{Add: &note{Text: r.PathValue("text")}})
			if err != nil {
				return err
			}
			return serve.JSON(w, http.StatusCreated, id)
		},
		"GET /notes": func(w http.ResponseWriter, r *http.Request) error {
			return db.Read(r.Context(), func(n *notes) error { return serve.JSON(w, http.StatusOK, n.String()) })
		},
	}
	service := serve.Service{Name: "notes", OpenAPI: []byte("openapi: 3.0.3\n"), Routes: routes, Ready: db.Ready}
	return errors.Join(serve.Run(ctx, getenv, stdout, service), db.Close())
}

func newProcess(t *testing.T, where string) (*servetest.Process, env) {
	e := newFileEnv(t).with("STORE", where)
	vars := []string{"STORE=" + where, "DEMO=true", "DATA_DIR=" + e["DATA_DIR"]}
	return &servetest.Process{Binary: servetest.Build(t), Env: vars}, e
}

func etcdStore(t *testing.T) string { return "etcd://" + etcdtest.Start(t, 1).Endpoints()[0] }

func getNotes(t *testing.T, p *servetest.Process) string {
	t.Helper()
	return servetest.Decode[string](p.Client(t).Get("/notes").Want(200))
}

// writeUntilKilled keeps adding notes, and kills the process shortly after the 30th. It returns the
// notes that were acknowledged, as ID:TEXT.
func writeUntilKilled(p *servetest.Process, round int) (acknowledged []string) {
	killed := make(chan struct{})
	for i := 0; ; i++ {
		if i == 30 {
			go func() {
				time.Sleep(time.Duration(round) * 7 * time.Millisecond)
				p.Kill()
				close(killed)
			}()
		}
		text := fmt.Sprintf("r%d-%d", round, i)
		response, err := http.Post(p.URL()+"/notes/"+text, "", nil)
		if err != nil && i >= 30 {
			<-killed
			return acknowledged
		}
		if err != nil {
			return nil
		}
		id, err := io.ReadAll(response.Body)
		response.Body.Close()
		if err == nil && response.StatusCode == http.StatusCreated {
			acknowledged = append(acknowledged, strings.TrimSpace(string(id))+":"+text)
		}
	}
}

// Snapshots are saved every 20 ms here, so kill -9 also interrupts compactions.
func TestAcknowledgedNotesSurviveKill(t *testing.T) {
	for name, where := range map[string]string{"files": "file", "etcd": etcdStore(t)} {
		t.Run(name, func(t *testing.T) {
			p, _ := newProcess(t, where)
			other := p
			if name == "etcd" {
				other, _ = newProcess(t, where)
				other.Start(t)
			}
			p.Start(t)
			for round := range 6 {
				other.Client(t).Post("/notes/boom", "").WantProblem(500, "internal")
				acknowledged := writeUntilKilled(p, round)
				p.Start(t)
				got := getNotes(t, p)
				if len(acknowledged) < 30 || strings.Contains(got, "boom") || got != getNotes(t, other) {
					t.Fatalf("%d notes were acknowledged, and the processes have %q and %q; "+
						"want at least 30, and equal notes without boom",
						len(acknowledged), got, getNotes(t, other))
				}
				for _, item := range acknowledged {
					if !slices.Contains(strings.Fields(got), item) {
						t.Fatalf("%s was lost: %s", item, got)
					}
				}
			}
		})
	}
}

// If the writer dies before it has withdrawn a change that panics, the other processes reject
// writes until an operator sets JOURNAL_SKIP.
func TestWriterDiesDuringAPanic(t *testing.T) {
	where := etcdStore(t)
	writer, _ := newProcess(t, where)
	other, _ := newProcess(t, where)
	vars := writer.Env
	writer.Env = append(slices.Clone(vars), "EXIT_ON_BOOM=1")
	writer.Start(t)
	other.Start(t)
	writer.Client(t).Post("/notes/a", "").Want(201)
	if response, err := http.Post(writer.URL()+"/notes/boom", "", nil); err == nil {
		t.Fatalf("status %d from a process that should have exited", response.StatusCode)
	}
	other.Client(t).Post("/notes/b", "").WantProblem(503, "log-stopped")

	writer.Env = vars
	failed := writer.Run(t)
	// The advice is in a JSON log line, so remove the closing quote and brace.
	writer.Env = append(vars, "JOURNAL_SKIP="+strings.Trim(advisedSkipValue(t, failed.Stderr), `"}`))
	writer.Start(t)
	other.Client(t).Post("/notes/b", "").Want(201)
	if got := getNotes(t, writer); got != "1:a 2:b (2)" || got != getNotes(t, other) {
		t.Errorf("the processes have %q and %q, want 1:a 2:b (2) in both", got, getNotes(t, other))
	}
}

// trimSharedLog removes the slots before the given one, as the store does in a long log.
func trimSharedLog(t *testing.T, e env, slot uint64) {
	st, err := store.Open(e["STORE"], e["DATA_DIR"], "notes")
	if err != nil {
		t.Fatal(err)
	}
	log, _, err := st.Log(t.Context(), "journal")
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	if _, err := log.Get(t.Context(), slot); err != nil {
		t.Fatal(err)
	}
	trimmer := log.(interface {
		Trim(context.Context, uint64) error
	})
	if err := trimmer.Trim(t.Context(), slot); err != nil {
		t.Fatal(err)
	}
	if _, err := log.Get(t.Context(), 1); err == nil {
		t.Fatal("slot 1 is still there")
	}
}

func TestBackupAfterCompaction(t *testing.T) {
	// Each pair is the store to back up and the store to restore into.
	for name, stores := range map[string][2]string{
		"files": {"file", "file"},
		"etcd":  {etcdStore(t), etcdStore(t)},
	} {
		t.Run(name, func(t *testing.T) {
			p, e := newProcess(t, stores[0])
			p.Start(t)
			for _, text := range []string{"a", "b", "c"} {
				p.Client(t).Post("/notes/"+text, "").Want(201)
			}
			p.End(t)
			p.Start(t)
			if name == "etcd" {
				trimSharedLog(t, newFileEnv(t).with("STORE", stores[0]), 3)
			} else if e.diskContains(t, `{"add":`) {
				t.Fatal("the entries are still on disk")
			}
			p.Client(t).Post("/notes/d", "").Want(201)
			archive := filepath.Join(t.TempDir(), "backup")
			p.MustRun(t, "backup", archive)

			restored, _ := newProcess(t, stores[1])
			restored.MustRun(t, "restore", archive)
			restored.Start(t)
			restored.Client(t).Post("/notes/e", "").Want(201)
			if got := getNotes(t, restored); got != "1:a 2:b 3:c 4:d 5:e (5)" {
				t.Errorf("the notes after the restore are %q, want a to e", got)
			}
		})
	}
}
