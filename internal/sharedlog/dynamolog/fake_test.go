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

	mu       sync.Mutex
	hostile  func(operation string) crime // guarded by mu
	later    []func()                     // what delayed requests will do; guarded by mu
	requests int                          // guarded by mu
}

// crime is a way to mistreat a request.
type crime int

const (
	honest        crime = iota
	throttles           // 400; nothing happens
	fails               // 500; nothing happens
	appliesLater        // 500, and it happens later
	losesAnswer         // it happens, then the connection ends
	cutsAnswer          // it happens, then half of the body arrives as if it were all
	hangs               // no answer until the client is gone; nothing happens
	hangsAndLater       // the same, and it happens later
	doubles             // it happens twice; the second answer counts
	sendsHTML           // a proxy's page instead of an answer; nothing happens
	leavesUndone        // of several writes the first alone happens
	crimes
)

func newFake() *fake { return &fake{Memory: dynamodbtest.NewMemory()} }

func (f *fake) client() *http.Client { return &http.Client{Transport: f} }

// behave sets what decides about crimes; nil is honest.
func (f *fake) behave(hostile func(string) crime) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.hostile = hostile
}

// release lets up to n delayed requests happen.
func (f *fake) release(n int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.happen(n)
}

func (f *fake) happen(n int) {
	for ; n > 0 && len(f.later) > 0; n-- {
		f.later[0]()
		f.later = f.later[1:]
	}
}

func (f *fake) count() int {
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
	c := honest
	if f.hostile != nil {
		c = f.hostile(operation)
	}
	do := func() (int, string) { return f.Do(operation, body) }
	status, answer := http.StatusInternalServerError, dynamodbtest.Refusal("com.amazonaws.dynamodb.v20120810#InternalServerError", "Internal server error")
	w := httptest.NewRecorder()
	switch c {
	case throttles:
		status, answer = http.StatusBadRequest, dynamodbtest.Refusal("com.amazonaws.dynamodb.v20120810#ProvisionedThroughputExceededException", "too fast")
	case fails:
	case appliesLater:
		f.later = append(f.later, func() { do() })
	case hangs, hangsAndLater:
		f.mu.Unlock()
		<-r.Context().Done()
		f.mu.Lock()
		if c == hangsAndLater {
			f.later = append(f.later, func() { do() })
		}
		return nil, r.Context().Err()
	case losesAnswer:
		do()
		return nil, errors.New("connection reset")
	case cutsAnswer:
		status, answer = do()
		dynamodbtest.Answer(w, status, answer)
		w.Body.Truncate(len(answer) / 2)
		return w.Result(), nil
	case doubles:
		do()
		status, answer = do()
	case sendsHTML:
		io.WriteString(w, "<html>Bad gateway</html>")
		return w.Result(), nil
	case leavesUndone:
		status, answer = f.doFirst(operation, body)
	default:
		status, answer = do()
	}
	dynamodbtest.Answer(w, status, answer)
	return w.Result(), nil
}

// doFirst does the first of several writes.
func (f *fake) doFirst(operation string, body []byte) (int, string) {
	if operation != "BatchWriteItem" {
		return f.Do(operation, body)
	}
	var batch struct{ RequestItems map[string][]json.RawMessage }
	if err := json.NewDecoder(bytes.NewReader(body)).Decode(&batch); err != nil {
		panic(err)
	}
	left := map[string][]json.RawMessage{}
	for table, writes := range batch.RequestItems {
		batch.RequestItems[table] = writes[:1]
		if len(writes) > 1 {
			left[table] = writes[1:]
		}
	}
	first, _ := json.Marshal(batch) // of what was just decoded
	rest, _ := json.Marshal(map[string]any{"UnprocessedItems": left})
	if status, answer := f.Do(operation, first); status != http.StatusOK {
		return status, answer
	}
	return http.StatusOK, string(rest)
}

// log opens the log "p" in the fake, as another process would.
func (f *fake) log(t *testing.T) *dynamolog.Log {
	return open(t, dynamolog.Config{Client: f.client()}, "p")
}
