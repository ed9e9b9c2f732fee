package dynamolog_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"dongne/internal/sharedlog/dynamolog"
	"dongne/internal/testserver/dynamodb/dynamodbtest"
)

// fake is a network with a DynamoDB in memory. hostile, if set, decides how each request is mistreated.
type fake struct {
	*dynamodbtest.Memory

	mu          sync.Mutex
	chooseFault func(operation string) fault // guarded by mu
	delayed     []func()                     // what delayed requests will do; guarded by mu
	requests    int                          // guarded by mu
}

// fault is a way to mistreat a request.
type fault int

const (
	noFault           fault = iota
	throttles               // 400; nothing happens
	fails                   // 500; nothing happens
	appliesLater            // 500, and it happens later
	losesReply              // it happens, then the connection ends
	truncatesReply          // it happens, then half of the body arrives as if it were all
	hangs                   // no answer until the client is gone; nothing happens
	hangsThenApplies        // the same, and it happens later
	appliesTwice            // it happens twice; the second answer counts
	sendsHTML               // a proxy's page instead of an answer; nothing happens
	leavesUnprocessed       // of several writes the first alone happens
	faultCount
)

func newFake() *fake { return &fake{Memory: dynamodbtest.NewMemory()} }

func (f *fake) client() *http.Client { return &http.Client{Transport: f} }

// setFaults sets what decides about crimes; nil is honest.
func (f *fake) setFaults(chooseFault func(string) fault) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.chooseFault = chooseFault
}

// applyDelayed lets up to n delayed requests happen.
func (f *fake) applyDelayed(n int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.applyDelayedLocked(n)
}

func (f *fake) applyDelayedLocked(n int) {
	for ; n > 0 && len(f.delayed) > 0; n-- {
		f.delayed[0]()
		f.delayed = f.delayed[1:]
	}
}

func (f *fake) requestCount() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.requests
}

func (f *fake) RoundTrip(r *http.Request) (*http.Response, error) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return nil, err
	}
	operation := strings.TrimPrefix(r.Header.Get("X-Amz-Target"), "DynamoDB_20120810.")
	f.mu.Lock()
	defer f.mu.Unlock()
	f.requests++
	c := noFault
	if f.chooseFault != nil {
		c = f.chooseFault(operation)
	}
	apply := func() (int, string) { return f.Do(operation, body) }
	status, reply := http.StatusInternalServerError, dynamodbtest.Refusal("com.amazonaws.dynamodb.v20120810#InternalServerError", "Internal server error")
	w := httptest.NewRecorder()
	switch c {
	case throttles:
		status, reply = http.StatusBadRequest, dynamodbtest.Refusal("com.amazonaws.dynamodb.v20120810#ProvisionedThroughputExceededException", "too fast")
	case fails:
	case appliesLater:
		f.delayed = append(f.delayed, func() { apply() })
	case hangs, hangsThenApplies:
		f.mu.Unlock()
		<-r.Context().Done()
		f.mu.Lock()
		if c == hangsThenApplies {
			f.delayed = append(f.delayed, func() { apply() })
		}
		return nil, r.Context().Err()
	case losesReply:
		apply()
		return nil, errors.New("connection reset")
	case truncatesReply:
		status, reply = apply()
		dynamodbtest.Answer(w, status, reply)
		w.Body.Truncate(len(reply) / 2)
		return w.Result(), nil
	case appliesTwice:
		apply()
		status, reply = apply()
	case sendsHTML:
		io.WriteString(w, "<html>Bad gateway</html>")
		return w.Result(), nil
	case leavesUnprocessed:
		status, reply = f.applyFirstWrite(operation, body)
	default:
		status, reply = apply()
	}
	dynamodbtest.Answer(w, status, reply)
	return w.Result(), nil
}

// applyFirstWrite does the first of several writes.
func (f *fake) applyFirstWrite(operation string, body []byte) (int, string) {
	if operation != "BatchWriteItem" {
		return f.Do(operation, body)
	}
	var batch struct{ RequestItems map[string][]json.RawMessage }
	if err := json.NewDecoder(bytes.NewReader(body)).Decode(&batch); err != nil {
		panic(err)
	}
	unprocessed := map[string][]json.RawMessage{}
	for table, writes := range batch.RequestItems {
		batch.RequestItems[table] = writes[:1]
		if len(writes) > 1 {
			unprocessed[table] = writes[1:]
		}
	}
	first, _ := json.Marshal(batch) // of what was just decoded
	rest, _ := json.Marshal(map[string]any{"UnprocessedItems": unprocessed})
	if status, reply := f.Do(operation, first); status != http.StatusOK {
		return status, reply
	}
	return http.StatusOK, string(rest)
}

// log opens the log "p" in the fake, as another process would.
func (f *fake) log(t *testing.T) *dynamolog.Log {
	return open(t, dynamolog.Config{Client: f.client()}, "p")
}
