package etcdtest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
)

// Memory is an in-memory fake of the part of etcd's JSON gateway that a shared log uses: keys with
// create revisions, transactions and ranges. Like etcd, it omits zero, false and empty fields from
// responses. It is not safe for concurrent use.
type Memory struct {
	Revision int64 // starts at 1
	Keys     map[string]Value
	Full     bool // if set, writes fail with NoSpace

	Compacted int64 // the revision of the last compaction
}

// Value is the data of a key and the revision that created the key.
type Value struct {
	Data    []byte
	Created int64
}

// NewMemory returns a Memory without keys.
func NewMemory() Memory { return Memory{Revision: 1, Keys: map[string]Value{}} }

// NoSpace returns the status and body with which a full etcd rejects a write.
func NoSpace() (int, string) {
	const message = "etcdserver: mvcc: database space exceeded"
	return http.StatusTooManyRequests, fmt.Sprintf(`{"error":%q,"message":%q,"code":8}`, message, message)
}

// rangeRequest is a range request, a delete request, or a comparison in a transaction. All three
// have a key and a range end.
type rangeRequest struct {
	Key      []byte
	End      []byte `json:"range_end"`
	Limit    int    `json:",string"`
	Order    string `json:"sort_order"`
	KeysOnly bool   `json:"keys_only"`
	Target   string
	Result   string
	Revision string `json:"create_revision"`
	Value    []byte
	// AsOf is the revision to read at, or to compact to. A read hides the keys that were created
	// after that revision. Unlike etcd, the fake does not show keys that have been deleted since
	// then.
	AsOf int64 `json:"revision,string"`
}

type txn struct {
	Compare          []rangeRequest
	Success, Failure []txnOp
}

type txnOp struct {
	Put *struct {
		Key, Value []byte
	} `json:"request_put"`
	Range  *rangeRequest `json:"request_range"`
	Delete *rangeRequest `json:"request_delete_range"`
	Txn    *txn          `json:"request_txn"`
}

// Do executes a request and returns the status and body of the response.
func (m *Memory) Do(path string, body []byte) (int, string) {
	badRequest := func(message string) (int, string) {
		return http.StatusBadRequest, fmt.Sprintf(`{"error":%q,"message":%q,"code":3}`, message, message)
	}
	if len(body) > 2<<20 {
		return badRequest("etcdserver: request is too large")
	}
	var r rangeRequest
	var t txn
	var err error
	if path == "/v3/kv/txn" {
		err = json.Unmarshal(body, &t)
	} else {
		err = json.Unmarshal(body, &r)
	}
	if err != nil {
		return badRequest(err.Error())
	}
	switch path {
	case "/v3/kv/range":
		return http.StatusOK, m.readRange(r)
	case "/v3/kv/deleterange":
		return http.StatusOK, m.deleteRange(r, m.Revision+1)
	case "/v3/kv/compaction":
		if r.AsOf <= m.Compacted {
			return badRequest("etcdserver: mvcc: required revision has been compacted")
		}
		if r.AsOf > m.Revision {
			return badRequest("etcdserver: mvcc: required revision is a future revision")
		}
		m.Compacted = r.AsOf
		return http.StatusOK, m.header()
	case "/v3/kv/txn": // handled below
	default:
		return http.StatusNotFound, "Not Found"
	}
	if m.Full && slices.ContainsFunc(t.Success, func(o txnOp) bool { return o.Put != nil }) {
		return NoSpace()
	}
	response, err := m.transact(t, m.Revision+1)
	if err != nil {
		return badRequest(err.Error())
	}
	return http.StatusOK, response
}

// transact executes a transaction and returns the response body. Its writes get the given revision.
func (m *Memory) transact(t txn, revision int64) (string, error) {
	ops, succeeded := t.Success, `"succeeded":true,`
	for _, c := range t.Compare {
		holds, err := m.evalComparison(c)
		if err != nil {
			return "", err
		}
		if !holds {
			ops, succeeded = t.Failure, ""
		}
	}
	var responses []string
	for _, op := range ops {
		switch {
		case op.Put != nil:
			m.Keys[string(op.Put.Key)] = Value{Data: op.Put.Value, Created: revision}
			m.Revision = revision
			responses = append(responses, fmt.Sprintf(`{"response_put":%s}`, m.header()))
		case op.Range != nil:
			responses = append(responses, fmt.Sprintf(`{"response_range":%s}`, m.readRange(*op.Range)))
		case op.Delete != nil:
			responses = append(responses,
				fmt.Sprintf(`{"response_delete_range":%s}`, m.deleteRange(*op.Delete, revision)))
		case op.Txn != nil:
			response, err := m.transact(*op.Txn, revision)
			if err != nil {
				return "", err
			}
			responses = append(responses, fmt.Sprintf(`{"response_txn":%s}`, response))
		}
	}
	const response = `{"header":{"revision":"%d"},%s"responses":[%s]}`
	return fmt.Sprintf(response, m.Revision, succeeded, strings.Join(responses, ",")), nil
}

// evalComparison reports whether a comparison holds. A comparison of values is false if the key
// does not exist.
func (m *Memory) evalComparison(c rangeRequest) (bool, error) {
	kv, exists := m.Keys[string(c.Key)]
	order := bytes.Compare(kv.Data, c.Value)
	// Only a comparison of the create revision sets c.Revision, so the other cases end in a space.
	switch c.Target + " " + c.Result + " " + c.Revision {
	case "CREATE EQUAL 0":
		return len(m.keysInRange(c)) == 0, nil
	case "VALUE EQUAL ":
		return exists && order == 0, nil
	case "VALUE GREATER ":
		return exists && order > 0, nil
	case "VALUE LESS ":
		return exists && order < 0, nil
	}
	return false, errors.New("etcdtest: the fake does not support this comparison")
}

func (m *Memory) header() string { return fmt.Sprintf(`{"header":{"revision":"%d"}}`, m.Revision) }

// keysInRange returns the keys of a range, sorted.
func (m *Memory) keysInRange(r rangeRequest) (keys []string) {
	if len(r.End) == 0 {
		if value, exists := m.Keys[string(r.Key)]; exists && (r.AsOf == 0 || value.Created <= r.AsOf) {
			keys = append(keys, string(r.Key))
		}
		return keys
	}
	for key := range m.Keys {
		beforeEnd := key < string(r.End) || string(r.End) == "\x00" // a zero byte means no upper bound
		if key >= string(r.Key) && beforeEnd && (r.AsOf == 0 || m.Keys[key].Created <= r.AsOf) {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	if r.Order == "DESCEND" {
		slices.Reverse(keys)
	}
	return keys
}

func (m *Memory) readRange(r rangeRequest) string {
	keys := m.keysInRange(r)
	count := len(keys)
	if r.Limit > 0 {
		keys = keys[:min(len(keys), r.Limit)]
	}
	type keyValue struct {
		Key     []byte `json:"key"`
		Created int64  `json:"create_revision,string"`
		Value   []byte `json:"value,omitempty"`
	}
	var all []keyValue
	for _, key := range keys {
		kv := keyValue{Key: []byte(key), Created: m.Keys[key].Created, Value: m.Keys[key].Data}
		if r.KeysOnly {
			kv.Value = nil
		}
		all = append(all, kv)
	}
	if count == 0 {
		return m.header()
	}
	kvs, err := json.Marshal(all)
	if err != nil {
		panic(err)
	}
	return fmt.Sprintf(`{"header":{"revision":"%d"},"kvs":%s,"count":"%d"}`, m.Revision, kvs, count)
}

func (m *Memory) deleteRange(r rangeRequest, revision int64) string {
	for _, key := range m.keysInRange(r) {
		delete(m.Keys, key)
		m.Revision = revision
	}
	return m.header()
}
