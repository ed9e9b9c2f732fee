package dynamolog_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"dongne/full/internal/aws"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/dynamolog"
	"dongne/full/internal/testserver/dynamodb/dynamodbtest"
)

// responder is a transport that calls a function for each request.
type responder func(operation string, body []byte) (status int, response string)

func (f responder) RoundTrip(r *http.Request) (*http.Response, error) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return nil, err
	}
	status, response := f(strings.TrimPrefix(r.Header.Get("X-Amz-Target"), "DynamoDB_20120810."), body)
	w := httptest.NewRecorder()
	dynamodbtest.WriteResponse(w, status, response)
	return w.Result(), nil
}

func (f responder) table(t *testing.T, credentials *aws.Credentials) *dynamolog.Table {
	table, err := dynamolog.Connect(dynamolog.Config{Table: dynamodbtest.Table, Keys: credentials,
		Endpoint: "http://127.0.0.1:1", Client: &http.Client{Transport: f}})
	must(t, err)
	return table
}

func (f responder) log(t *testing.T) *dynamolog.Log {
	log, err := f.table(t, aws.Static(keys)).Log("p")
	must(t, err)
	return log
}

// emptyPage is a response to Query that has no items but is not the last page. Its LastEvaluatedKey
// sorts before all items.
const emptyPage = `{"Items":[],"LastEvaluatedKey":{"log":{"S":"p"},"item":{"S":"0"}}}`

// The engine must handle a server that starts every query with an empty page, and marks the last
// page with an empty LastEvaluatedKey instead of omitting it.
func TestUnusualPages(t *testing.T) { synctest.Test(t, testUnusualPages) }

func testUnusualPages(t *testing.T) {
	memory := dynamodbtest.NewMemory()
	queries := 0
	server := responder(func(operation string, body []byte) (int, string) {
		if operation != "Query" {
			return memory.Do(operation, body)
		}
		queries++
		if queries > 100 {
			t.Fatal("the queries do not end")
		}
		if !bytes.Contains(body, []byte("ExclusiveStartKey")) {
			return http.StatusOK, emptyPage
		}
		status, response := memory.Do(operation, body)
		// Unmarshal keeps this empty key unless the response has a key of its own.
		page := map[string]any{"LastEvaluatedKey": struct{}{}}
		must(t, json.Unmarshal([]byte(response), &page))
		edited, err := json.Marshal(page)
		must(t, err)
		return status, string(edited)
	})
	slots := [][]byte{[]byte("small"), bytes.Repeat([]byte("large"), 10_000), []byte("tail")}
	writer, reader := server.log(t), server.log(t)
	for i, data := range slots {
		wantCreate(t, writer, uint64(i+1), data, sharedlog.Created)
	}
	for i, want := range slots {
		if got, err := reader.Get(t.Context(), uint64(i+1)); err != nil || !bytes.Equal(got, want) {
			t.Errorf("Get(%d) = %d bytes, %v; want %d bytes", i+1, len(got), err, len(want))
		}
	}

	objects := server.table(t, aws.Static(keys)).Objects("p")
	must(t, objects.Put(t.Context(), "a1", []byte("x")))
	must(t, objects.Put(t.Context(), "a3", []byte("x")))
	must(t, objects.Delete(t.Context(), "a", "a2"))
	if names, err := objects.Names(t.Context(), "a", "b"); err != nil || !slices.Equal(names, []string{"a3"}) {
		t.Errorf("Names returned %q, %v; want a3", names, err)
	}
}

func TestQueryThatDoesNotAdvance(t *testing.T) {
	server := responder(func(string, []byte) (int, string) { return http.StatusOK, emptyPage })
	_, err := server.table(t, aws.Static(keys)).Objects("p").Names(t.Context(), "a", "b")
	if err == nil || !strings.Contains(err.Error(), "does not advance") {
		t.Errorf("Names() = %v, want an error about the pagination", err)
	}
}

func TestReplicatedWriteConflict(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const conflict = "com.amazonaws.dynamodb.v20120810#ReplicatedWriteConflictException"
		memory := dynamodbtest.NewMemory()
		conflicts := 2
		log := responder(func(operation string, body []byte) (int, string) {
			if operation != "UpdateItem" || conflicts == 0 {
				return memory.Do(operation, body)
			}
			conflicts--
			return http.StatusBadRequest, dynamodbtest.ErrorBody(conflict, "another region is writing")
		}).log(t)
		wantCreate(t, log, 1, []byte("1"), sharedlog.Created)

		conflicts = 1000
		outcome, err := log.Create(t.Context(), 2, []byte("2"))
		if outcome != sharedlog.NotApplied || errors.Is(err, sharedlog.ErrRefused) {
			t.Errorf("Create() with lasting conflicts = %v, %v; want not_applied and a temporary error", outcome, err)
		}
	})
}

func TestRoleDenied(t *testing.T) {
	sts := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Connection", "close") // an idle connection would block the bubble
		w.WriteHeader(http.StatusForbidden)
		io.WriteString(w, "<ErrorResponse><Error><Code>AccessDenied</Code></Error></ErrorResponse>")
	}))
	defer sts.Close()
	file := filepath.Join(t.TempDir(), "token")
	must(t, os.WriteFile(file, []byte("token"), 0o600))
	env := map[string]string{
		"AWS_WEB_IDENTITY_TOKEN_FILE": file, "AWS_ROLE_ARN": "arn:role", "AWS_ENDPOINT_URL_STS": sts.URL,
	}
	synctest.Test(t, func(t *testing.T) {
		credentials, err := aws.Environment(func(name string) string { return env[name] })
		must(t, err)
		objects := responder(dynamodbtest.NewMemory().Do).table(t, credentials).Objects("p")
		if _, err := objects.Get(t.Context(), "a"); !errors.Is(err, sharedlog.ErrRefused) {
			t.Errorf("Get() with a role that STS denies = %v, want %v", err, sharedlog.ErrRefused)
		}
	})
}
