package store_test

import (
	"bytes"
	"errors"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"dongne/full/internal/serve"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/sharedlog/store"
	"dongne/full/internal/testserver/dynamodb/dynamodbtest"
)

var dynamodbEngine = engine{
	name:        "dynamodb",
	deleteSlots: deleteSlotObjects,
	start: func(t *testing.T) storeURLFunc {
		endpoint := dynamodbtest.Start(t)
		return func(prefix string) string { return dynamoURL(endpoint, prefix) }
	},
}

func TestStoredInTable(t *testing.T) {
	stored := servetest.Stored(t, "testdata/69627d4.tar.gz")
	endpoint := dynamodbtest.Start(t)
	replayRequests(t, endpoint, filepath.Join(stored, "dynamodb.jsonl"))
	runClients(t, func(t *testing.T) {
		checkStored(t, dynamoURL(endpoint, ""), t.TempDir())
	})
}

// whereFromEnv calls store.Where with the given environment variables.
func whereFromEnv(values map[string]string) string {
	return store.Where(serve.Env(store.Vars, func(name string) string { return values[name] }))
}

// dynamoURL returns the result of store.Where for a DynamoDB endpoint with test credentials. The
// secrets contain the word "hush", so that tests can detect them in messages.
func dynamoURL(endpoint, prefix string) string {
	return whereFromEnv(map[string]string{
		"STORE":                 "dynamodb://" + dynamodbtest.Table + prefix + "?endpoint=" + endpoint,
		"AWS_ACCESS_KEY_ID":     "AKID",
		"AWS_SECRET_ACCESS_KEY": "hush/+&=",
		"AWS_SESSION_TOKEN":     "hush",
	})
}

func TestDynamoDBPrefixAndSchema(t *testing.T) {
	memory := dynamodbtest.NewMemory()
	server := startStub(t, memory)
	logged := &bytes.Buffer{}
	for _, prefix := range []string{"", "/some/prefix/"} {
		synctest.Test(t, func(t *testing.T) {
			s := open(t, dynamoURL(server.URL, prefix), t.TempDir())
			must(t, s.Await(t.Context(), slog.New(slog.NewTextHandler(logged, nil))))
			log, report := openLog(t, s, "log")
			memory.Replace("", nil) // delete the markers
			enginetest.MustCreate(t, log, 1, []byte("1"))
			want := strings.Trim(prefix, "/")
			if want == "" {
				want = "pay"
			}
			// The item "tail" records the end of a log. Its attribute "log" is the partition key.
			if got := memory.Items()["tail"]["log"].S; got != want+"/log" {
				t.Errorf("the log's key is %q, want %s/log", got, want)
			}
			memory.Replace("", nil)
			logged.WriteString(report)
		})
	}
	text := logged.String()
	hasCredentials := strings.Contains(text, "hush") || strings.Contains(text, "AKID")
	if hasCredentials || !strings.Contains(text, server.URL) {
		t.Errorf("the output is %s, want the endpoint and no credentials", text)
	}
	// This table has the key attributes "id" and "at" instead of "log" and "item".
	other := startStub(t, dynamodbtest.NewMemory("id", "at"))
	synctest.Test(t, func(t *testing.T) {
		err := open(t, dynamoURL(other.URL, ""), t.TempDir()).Await(t.Context(), discard)
		if !errors.Is(err, sharedlog.ErrRefused) || !strings.Contains(err.Error(), `"dongne" has the wrong keys`) {
			t.Errorf("Await() on a table with other keys = %v, want ErrRefused", err)
		}
	})
}

// Each URL maps to a part of the expected error. No error may contain the secret "hush".
func TestInvalidDynamoDBURL(t *testing.T) {
	for text, want := range map[string]string{
		"dynamodb://abc?region=x":                     "AWS_SECRET_ACCESS_KEY must be set together",
		"dynamodb://me:hush@abc":                      "must not contain credentials; set AWS_ACCESS_KEY_ID",
		"dynamodb://ab":                               `invalid table name "ab"`,
		"dynamodb://abc?zone=hush":                    `parameter "zone"`,
		"dynamodb://abc?region=hush%zz":               "invalid URL parameters; use the form ?region=…",
		"dynamodb://abc?endpoint=hush":                "use a region such as us-east-1, and optionally an endpoint",
		"dynamodb://abc/" + strings.Repeat("x", 1024): "the log name has 1026 bytes",
	} {
		values := map[string]string{"STORE": text, "AWS_ACCESS_KEY_ID": "AKID", "AWS_SECRET_ACCESS_KEY": "hush"}
		if strings.Contains(want, "set together") {
			delete(values, "AWS_SECRET_ACCESS_KEY")
		}
		_, err := store.Open(whereFromEnv(values), "dir", "pay")
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hush") {
			t.Errorf("Open(%q): %v, want %q", text, err, want)
		}
	}
}

// This test sends no requests.
func TestDynamoDBEndpointVariables(t *testing.T) {
	const general, want = "http://127.0.0.1:1", "http://127.0.0.1:2"
	for _, c := range []struct{ query, specific, general string }{
		{"", "", want},
		{"", want, general},
		{"?endpoint=" + want, "invalid", general},
	} {
		s, err := store.Open(whereFromEnv(map[string]string{
			"STORE": "dynamodb://abc" + c.query, "AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "key",
			"AWS_ENDPOINT_URL_DYNAMODB": c.specific, "AWS_ENDPOINT_URL": c.general,
		}), "dir", "pay")
		must(t, err)
		if got := s.Place(); !strings.Contains(got, want) {
			t.Errorf("%+v: the store is %s, want %s", c, got, want)
		}
	}
}

func TestMissingTailItem(t *testing.T) {
	where := dynamoURL(dynamodbtest.Start(t), "")
	runClients(t, func(t *testing.T) {
		g := gapStore{Store: open(t, where, ""), where: where}
		g.fill(t, "shard-0", 5)
		// Delete the item "tail", which is the only name between "t" and "u".
		must(t, g.ObjectsAt(g.Path("shard-0")).Delete(t.Context(), "t", "u"))
		wantRejected(t, where, t.TempDir(), "pay", "log damaged: pay/shard-0 lacks its last slot")
	})
}

// In DynamoDB, the check for gaps examines only the newest 64 MB of a log. This test writes slots
// of 32 KiB, so the check covers about the newest 2,048 of them.
func TestCountInTableIsLimited(t *testing.T) {
	server := startStub(t, dynamodbtest.NewMemory())
	where := dynamoURL(server.URL, "")
	synctest.Test(t, func(t *testing.T) {
		g := gapStore{Store: open(t, where, ""), where: where}
		g.fill(t, "shard-0", 0)
		must(t, g.Append(t.Context(), "shard-0", slices.Repeat([][]byte{make([]byte, 32<<10)}, 2100)))
		// Slot 20 is too old to be counted, but slot 100 is not.
		deleteSlotObjects(t, where, "pay/shard-0", 20, 20)
		mustStart(t, where, t.TempDir(), "pay")
		deleteSlotObjects(t, where, "pay/shard-0", 100, 100)
		wantRejected(t, where, t.TempDir(), "pay", "slot 100. ")
	})
}
