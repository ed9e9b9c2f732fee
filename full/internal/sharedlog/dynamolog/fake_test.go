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

	"dongne/full/internal/sharedlog/dynamolog"
	"dongne/full/internal/testserver/dynamodb/dynamodbtest"
)

// fake is an HTTP transport to an in-memory DynamoDB that can inject faults.
type fake struct {
	*dynamodbtest.Memory

	mu          sync.Mutex
	chooseFault func(operation string) fault // if set, returns the fault for a request; guarded by mu
	delayed     []func()                     // requests that will be applied later; guarded by mu
	requests    int                          // guarded by mu
}

// fault is a way in which the fake mishandles a request.
type fault int

const (
	noFault           fault = iota
	throttles               // 400; not applied
	fails                   // 500; not applied
	appliesLater            // 500, but applied later
	losesReply              // applied, and then the connection is closed
	truncatesReply          // applied, but the response has only half of the body
	hangs                   // no response; not applied
	hangsThenApplies        // no response, but applied later
	appliesTwice            // applied twice; the client gets the second response
	sendsHTML               // not applied; the response is a proxy's error page
	leavesUnprocessed       // only the first write of a batch is applied
	faultCount
)

func newFake() *fake { return &fake{Memory: dynamodbtest.NewMemory()} }

func (f *fake) client() *http.Client { return &http.Client{Transport: f} }

// setFaults sets the function that chooses the fault for each request. nil disables faults.
func (f *fake) setFaults(chooseFault func(string) fault) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.chooseFault = chooseFault
}

// applyDelayed applies up to n delayed requests.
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
	injected := noFault
	if f.chooseFault != nil {
		injected = f.chooseFault(operation)
	}
	apply := func() (int, string) { return f.Do(operation, body) }
	const errorPrefix = "com.amazonaws.dynamodb.v20120810#"
	status := http.StatusInternalServerError
	reply := dynamodbtest.ErrorBody(errorPrefix+"InternalServerError", "Internal server error")
	w := httptest.NewRecorder()
	switch injected {
	case throttles:
		status = http.StatusBadRequest
		reply = dynamodbtest.ErrorBody(errorPrefix+"ProvisionedThroughputExceededException", "too fast")
	case fails:
	case appliesLater:
		f.delayed = append(f.delayed, func() { apply() })
	case hangs, hangsThenApplies:
		f.mu.Unlock()
		<-r.Context().Done()
		f.mu.Lock()
		if injected == hangsThenApplies {
			f.delayed = append(f.delayed, func() { apply() })
		}
		return nil, r.Context().Err()
	case losesReply:
		apply()
		return nil, errors.New("connection reset")
	case truncatesReply:
		status, reply = apply()
		dynamodbtest.WriteResponse(w, status, reply)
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
	dynamodbtest.WriteResponse(w, status, reply)
	return w.Result(), nil
}

// applyFirstWrite applies only the first write of a batch, and reports the others as unprocessed.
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
	first, _ := json.Marshal(batch) // cannot fail, because batch was just decoded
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
