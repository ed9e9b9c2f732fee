package dynamodbtest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
)

const (
	itemBytesMax = 400 << 10
	pageBytesMax = 1 << 20
	writesMax    = 25
)

// Value is an attribute.
type Value struct {
	S string `json:",omitempty"`
	N string `json:",omitempty"`
	B []byte `json:",omitempty"`
}

func (v Value) equal(other Value) bool {
	return v.S == other.S && v.N == other.N && string(v.B) == string(other.B)
}

// Item is one of a table.
type Item map[string]Value

// Memory is the part of DynamoDB that a log uses, in memory: one table, with a partition and a sort key that are strings. It writes its
// answers as DynamoDB does. Any number of goroutines may use it.
type Memory struct {
	keys [2]string // the names of the partition and the sort key

	mu    sync.Mutex
	items map[[2]string]Item // guarded by mu; by the values of both keys
}

// NewMemory returns a table without items. Its keys are "log" and "item" unless others are named.
func NewMemory(keys ...string) *Memory {
	m := &Memory{keys: [2]string{"log", "item"}, items: map[[2]string]Item{}}
	copy(m.keys[:], keys)
	return m
}

// Items returns a copy of the table, by sort keys: the logs of a test have one partition key.
func (m *Memory) Items() map[string]Item {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := map[string]Item{}
	for key, i := range m.items {
		all[key[1]] = i
	}
	return all
}

// Replace makes the table have other items, as a restored backup does.
func (m *Memory) Replace(log string, items map[string]Item) {
	m.mu.Lock()
	defer m.mu.Unlock()
	clear(m.items)
	for name, i := range items {
		m.items[[2]string{log, name}] = i
	}
}

type write struct {
	PutRequest    *struct{ Item Item }
	DeleteRequest *struct{ Key Item }
}

type request struct {
	Key, Item                 Item
	ConsistentRead            bool
	ConditionExpression       string
	KeyConditionExpression    string
	UpdateExpression          string
	ExpressionAttributeNames  map[string]string
	ExpressionAttributeValues Item
	ExclusiveStartKey         Item
	Select                    string
	ScanIndexForward          *bool
	RequestItems              map[string][]write
}

// refusal is an error that DynamoDB answers with.
type refusal struct{ name, message string }

func (r refusal) Error() string { return r.name + ": " + r.message }

func invalid(format string, args ...any) error {
	return refusal{"com.amazon.coral.validate#ValidationException", fmt.Sprintf(format, args...)}
}

// ServeHTTP answers a request.
func (m *Memory) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return // the client is gone, and so is its request
	}
	status, answer := m.Do(r.Header.Get("X-Amz-Target"), body)
	Answer(w, status, answer)
}

// Answer writes an answer with its checksum.
func Answer(w http.ResponseWriter, status int, answer string) {
	w.Header().Set("X-Amz-Crc32", strconv.FormatUint(uint64(crc32.ChecksumIEEE([]byte(answer))), 10))
	w.WriteHeader(status)
	io.WriteString(w, answer)
}

// Refusal is how DynamoDB words an error.
func Refusal(name, message string) string {
	return fmt.Sprintf(`{"__type":%q,"message":%q}`, name, message)
}

// Do performs a request, and returns the status and the body of its answer.
func (m *Memory) Do(target string, body []byte) (int, string) {
	var r request
	err := json.Unmarshal(body, &r)
	var found any
	if err == nil {
		m.mu.Lock()
		found, err = m.do(strings.TrimPrefix(target, "DynamoDB_20120810."), r)
		m.mu.Unlock()
	}
	if refused, ok := err.(refusal); ok {
		return http.StatusBadRequest, Refusal(refused.name, refused.message)
	}
	if err != nil {
		return http.StatusBadRequest, Refusal("com.amazon.coral.service#SerializationException", err.Error())
	}
	answer, err := json.Marshal(found)
	if err != nil {
		panic(err)
	}
	return http.StatusOK, string(answer)
}

func (m *Memory) do(operation string, r request) (any, error) {
	if (operation == "GetItem" || operation == "Query") && !r.ConsistentRead {
		return nil, invalid("the fake requires ConsistentRead, because a log cannot use stale reads")
	}
	switch operation {
	case "GetItem":
		key, err := m.key(r.Key, true)
		if found := m.items[key]; found != nil && err == nil {
			return map[string]Item{"Item": found}, nil
		}
		return struct{}{}, err
	case "PutItem":
		return struct{}{}, m.change(r, r.Item, func(Item) (Item, error) { return r.Item, nil })
	case "UpdateItem":
		return struct{}{}, m.change(r, r.Key, func(old Item) (Item, error) { return r.update(old) })
	case "Query":
		return m.query(r)
	case "BatchWriteItem":
		return m.batch(r)
	}
	return nil, refusal{"com.amazon.coral.service#UnknownOperationException", operation}
}

// key returns the values of an item's keys; alone: it has nothing else.
func (m *Memory) key(i Item, alone bool) (key [2]string, err error) {
	key = [2]string{i[m.keys[0]].S, i[m.keys[1]].S}
	if key[0] == "" || key[1] == "" || alone && len(i) != 2 {
		return key, invalid("The provided key element does not match the schema")
	}
	return key, nil
}

// change replaces an item if the condition holds.
func (m *Memory) change(r request, keys Item, to func(old Item) (Item, error)) error {
	key, err := m.key(keys, r.Item == nil)
	if err != nil {
		return err
	}
	holds, err := r.holds(m.items[key])
	if err != nil {
		return err
	}
	if !holds {
		return refusal{"com.amazonaws.dynamodb.v20120810#ConditionalCheckFailedException", "The conditional request failed"}
	}
	next, err := to(m.items[key])
	if err != nil {
		return err
	}
	if size(next) > itemBytesMax {
		return invalid("Item size has exceeded the maximum allowed size")
	}
	m.items[key] = next
	return nil
}

func size(i Item) (bytes int) {
	for name, v := range i {
		bytes += len(name) + len(v.S) + len(v.N)/2 + len(v.B)
	}
	return bytes
}

// holds says whether the condition does: alternatives without parentheses.
func (r request) holds(i Item) (bool, error) {
	if r.ConditionExpression == "" {
		return true, nil
	}
	any := false
	for alternative := range strings.SplitSeq(r.ConditionExpression, " OR ") {
		all := true
		for term := range strings.SplitSeq(alternative, " AND ") {
			holds, err := r.term(i, term)
			if err != nil {
				return false, err
			}
			all = all && holds
		}
		any = any || all
	}
	return any, nil
}

func (r request) term(i Item, term string) (bool, error) {
	if name, ok := strings.CutPrefix(term, "attribute_not_exists("); ok {
		_, exists := i[r.ExpressionAttributeNames[strings.TrimSuffix(name, ")")]]
		return !exists, nil
	}
	words := strings.Fields(term)
	if len(words) != 3 || r.ExpressionAttributeNames[words[0]] == "" {
		return false, invalid("Invalid ConditionExpression: %q", term)
	}
	has, exists := i[r.ExpressionAttributeNames[words[0]]]
	want, given := r.ExpressionAttributeValues[words[2]]
	if !given {
		return false, invalid("An expression attribute value used in expression is not defined: %s", words[2])
	}
	switch words[1] {
	case "=":
		return exists && has.equal(want), nil
	case "<":
		// Slot numbers have no sign and no leading zeros.
		return exists && cmp.Or(len(has.N)-len(want.N), cmp.Compare(has.N, want.N)) < 0, nil
	}
	return false, invalid("the fake does not support the comparison %q", term)
}

// update does "SET #a = :a, #b = :b REMOVE #c".
func (r request) update(old Item) (Item, error) {
	next := maps.Clone(old)
	if next == nil {
		next = maps.Clone(r.Key)
	}
	set, remove, _ := strings.Cut(strings.TrimPrefix(r.UpdateExpression, "SET "), " REMOVE ")
	for assignment := range strings.SplitSeq(set, ", ") {
		name, to, _ := strings.Cut(assignment, " = ")
		v, given := r.ExpressionAttributeValues[to]
		if !given || r.ExpressionAttributeNames[name] == "" {
			return nil, invalid("Invalid UpdateExpression: %q", assignment)
		}
		next[r.ExpressionAttributeNames[name]] = v
	}
	delete(next, r.ExpressionAttributeNames[remove])
	return next, nil
}

func (m *Memory) query(r request) (any, error) {
	want := fmt.Sprintf("#%s = :log AND #%s BETWEEN :from AND :to", m.keys[0], m.keys[1])
	if r.KeyConditionExpression != want {
		return nil, invalid("the fake does not support the query %q", r.KeyConditionExpression)
	}
	v := r.ExpressionAttributeValues
	direction := 1
	if r.ScanIndexForward != nil && !*r.ScanIndexForward {
		direction = -1
	}
	follows := func(name string) bool {
		start := r.ExclusiveStartKey[m.keys[1]].S
		return start == "" || cmp.Compare(name, start) == direction
	}
	var keys [][2]string
	for key := range m.items {
		if key[0] == v[":log"].S && key[1] >= v[":from"].S && key[1] <= v[":to"].S && follows(key[1]) {
			keys = append(keys, key)
		}
	}
	slices.SortFunc(keys, func(a, b [2]string) int { return direction * cmp.Compare(a[1], b[1]) })
	var page struct {
		Items            []Item
		Count            int
		LastEvaluatedKey Item `json:",omitempty"`
	}
	bytes := 0
	for _, key := range keys {
		found := m.items[key]
		page.Count++
		if r.Select != "COUNT" {
			page.Items = append(page.Items, found)
		}
		if bytes += size(found); bytes >= pageBytesMax { // the last one may go beyond it
			page.LastEvaluatedKey = Item{m.keys[0]: found[m.keys[0]], m.keys[1]: found[m.keys[1]]}
			break
		}
	}
	return page, nil
}

func (m *Memory) batch(r request) (any, error) {
	for _, writes := range r.RequestItems {
		if len(writes) == 0 || len(writes) > writesMax {
			return nil, invalid("the batch has %d writes, want 1 to %d", len(writes), writesMax)
		}
		for _, w := range writes {
			if w.DeleteRequest != nil {
				key, err := m.key(w.DeleteRequest.Key, true)
				if err != nil {
					return nil, err
				}
				delete(m.items, key)
				continue
			}
			put := w.PutRequest.Item
			if err := m.change(request{Item: put}, put, func(Item) (Item, error) { return put, nil }); err != nil {
				return nil, err
			}
		}
	}
	return map[string]any{"UnprocessedItems": struct{}{}}, nil
}
