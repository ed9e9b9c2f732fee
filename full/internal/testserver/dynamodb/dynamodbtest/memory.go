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

// These are DynamoDB's limits.
const (
	maxItemBytes   = 400 << 10
	maxPageBytes   = 1 << 20
	maxBatchWrites = 25
)

// Value is an attribute value: a string, a number or binary data.
type Value struct {
	S string `json:",omitempty"`
	N string `json:",omitempty"`
	B []byte `json:",omitempty"`
}

func (v Value) equal(other Value) bool {
	return v.S == other.S && v.N == other.N && string(v.B) == string(other.B)
}

// Item is a row of a table. It maps attribute names to values.
type Item map[string]Value

// Memory is an in-memory fake of the part of DynamoDB that a shared log uses. It has one table,
// whose partition key and sort key are strings. It encodes responses as DynamoDB does, and is safe
// for concurrent use.
type Memory struct {
	keyNames [2]string // the attribute names of the partition key and the sort key

	mu    sync.Mutex
	items map[[2]string]Item // by partition key and sort key; guarded by mu
}

// NewMemory returns an empty table. The optional arguments are the names of its partition key and
// its sort key, which default to "log" and "item".
func NewMemory(keys ...string) *Memory {
	m := &Memory{keyNames: [2]string{"log", "item"}, items: map[[2]string]Item{}}
	copy(m.keyNames[:], keys)
	return m
}

// Items returns a copy of the table, indexed by sort key. It assumes that all items have the same
// partition key.
func (m *Memory) Items() map[string]Item {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := map[string]Item{}
	for key, item := range m.items {
		all[key[1]] = item
	}
	return all
}

// Replace replaces all items of the table, as restoring a backup would. The argument log is the
// partition key of all new items, and the map's keys are their sort keys.
func (m *Memory) Replace(log string, items map[string]Item) {
	m.mu.Lock()
	defer m.mu.Unlock()
	clear(m.items)
	for name, item := range items {
		m.items[[2]string{log, name}] = item
	}
}

type writeRequest struct {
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
	RequestItems              map[string][]writeRequest
}

// apiError is an error response of DynamoDB.
type apiError struct{ name, message string }

func (r apiError) Error() string { return r.name + ": " + r.message }

func validationError(format string, args ...any) error {
	return apiError{
		name:    "com.amazon.coral.validate#ValidationException",
		message: fmt.Sprintf(format, args...),
	}
}

// ServeHTTP handles a request of DynamoDB's API.
func (m *Memory) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return // the client has disconnected
	}
	status, response := m.Do(r.Header.Get("X-Amz-Target"), body)
	WriteResponse(w, status, response)
}

// WriteResponse writes a response with its checksum header.
func WriteResponse(w http.ResponseWriter, status int, body string) {
	w.Header().Set("X-Amz-Crc32", strconv.FormatUint(uint64(crc32.ChecksumIEEE([]byte(body))), 10))
	w.WriteHeader(status)
	io.WriteString(w, body)
}

// ErrorBody returns the body of an error response in DynamoDB's format.
func ErrorBody(name, message string) string {
	return fmt.Sprintf(`{"__type":%q,"message":%q}`, name, message)
}

// Do executes a request and returns the status and body of the response.
func (m *Memory) Do(target string, body []byte) (int, string) {
	var r request
	err := json.Unmarshal(body, &r)
	var result any
	if err == nil {
		m.mu.Lock()
		result, err = m.execute(strings.TrimPrefix(target, "DynamoDB_20120810."), r)
		m.mu.Unlock()
	}
	if apiErr, ok := err.(apiError); ok {
		return http.StatusBadRequest, ErrorBody(apiErr.name, apiErr.message)
	}
	if err != nil {
		return http.StatusBadRequest,
			ErrorBody("com.amazon.coral.service#SerializationException", err.Error())
	}
	response, err := json.Marshal(result)
	if err != nil {
		panic(err)
	}
	return http.StatusOK, string(response)
}

func (m *Memory) execute(operation string, r request) (any, error) {
	if (operation == "GetItem" || operation == "Query") && !r.ConsistentRead {
		return nil, validationError("the fake requires ConsistentRead, because a log cannot use stale reads")
	}
	switch operation {
	case "GetItem":
		const keysOnly = true
		key, err := m.primaryKey(r.Key, keysOnly)
		if found := m.items[key]; found != nil && err == nil {
			return map[string]Item{"Item": found}, nil
		}
		return struct{}{}, err
	case "PutItem":
		return struct{}{}, m.replaceItem(r, r.Item, func(Item) (Item, error) { return r.Item, nil })
	case "UpdateItem":
		return struct{}{}, m.replaceItem(r, r.Key, func(old Item) (Item, error) { return r.applyUpdate(old) })
	case "Query":
		return m.query(r)
	case "BatchWriteItem":
		return m.batchWrite(r)
	}
	return nil, apiError{"com.amazon.coral.service#UnknownOperationException", operation}
}

// primaryKey returns the values of an item's partition key and sort key. If keysOnly is set, it
// fails if the item has other attributes.
func (m *Memory) primaryKey(item Item, keysOnly bool) (key [2]string, err error) {
	key = [2]string{item[m.keyNames[0]].S, item[m.keyNames[1]].S}
	if key[0] == "" || key[1] == "" || keysOnly && len(item) != 2 {
		return key, validationError("The provided key element does not match the schema")
	}
	return key, nil
}

// replaceItem replaces an item with the result of transform, if the request's condition holds.
func (m *Memory) replaceItem(r request, keys Item, transform func(old Item) (Item, error)) error {
	isUpdate := r.Item == nil // an update specifies only the key attributes of its item
	key, err := m.primaryKey(keys, isUpdate)
	if err != nil {
		return err
	}
	holds, err := r.evalCondition(m.items[key])
	if err != nil {
		return err
	}
	if !holds {
		return apiError{
			name:    "com.amazonaws.dynamodb.v20120810#ConditionalCheckFailedException",
			message: "The conditional request failed",
		}
	}
	next, err := transform(m.items[key])
	if err != nil {
		return err
	}
	if itemBytes(next) > maxItemBytes {
		return validationError("Item size has exceeded the maximum allowed size")
	}
	m.items[key] = next
	return nil
}

func itemBytes(item Item) (bytes int) {
	for name, v := range item {
		bytes += len(name) + len(v.S) + len(v.N)/2 + len(v.B) // a number takes a byte per two digits
	}
	return bytes
}

// evalCondition reports whether the item satisfies the condition expression. It supports AND and
// OR, but no parentheses.
func (r request) evalCondition(item Item) (bool, error) {
	if r.ConditionExpression == "" {
		return true, nil
	}
	anyHolds := false
	for alternative := range strings.SplitSeq(r.ConditionExpression, " OR ") {
		allHold := true
		for term := range strings.SplitSeq(alternative, " AND ") {
			holds, err := r.evalTerm(item, term)
			if err != nil {
				return false, err
			}
			allHold = allHold && holds
		}
		anyHolds = anyHolds || allHold
	}
	return anyHolds, nil
}

// evalTerm evaluates one term of a condition. A term has the form "attribute_not_exists(#name)",
// "#name = :value" or "#name < :value".
func (r request) evalTerm(i Item, term string) (bool, error) {
	if name, ok := strings.CutPrefix(term, "attribute_not_exists("); ok {
		_, exists := i[r.ExpressionAttributeNames[strings.TrimSuffix(name, ")")]]
		return !exists, nil
	}
	words := strings.Fields(term)
	if len(words) != 3 || r.ExpressionAttributeNames[words[0]] == "" {
		return false, validationError("Invalid ConditionExpression: %q", term)
	}
	actual, exists := i[r.ExpressionAttributeNames[words[0]]]
	want, defined := r.ExpressionAttributeValues[words[2]]
	if !defined {
		return false, validationError(
			"An expression attribute value used in expression is not defined: %s", words[2])
	}
	switch words[1] {
	case "=":
		return exists && actual.equal(want), nil
	case "<":
		// Slot numbers have no sign and no leading zeros, so the shorter number is the smaller one.
		return exists && cmp.Or(len(actual.N)-len(want.N), cmp.Compare(actual.N, want.N)) < 0, nil
	}
	return false, validationError("the fake does not support the comparison %q", term)
}

// applyUpdate evaluates an update expression of the form "SET #a = :a, #b = :b REMOVE #c".
func (r request) applyUpdate(old Item) (Item, error) {
	next := maps.Clone(old)
	if next == nil {
		next = maps.Clone(r.Key)
	}
	set, remove, _ := strings.Cut(strings.TrimPrefix(r.UpdateExpression, "SET "), " REMOVE ")
	for assignment := range strings.SplitSeq(set, ", ") {
		name, placeholder, _ := strings.Cut(assignment, " = ")
		v, defined := r.ExpressionAttributeValues[placeholder]
		if !defined || r.ExpressionAttributeNames[name] == "" {
			return nil, validationError("Invalid UpdateExpression: %q", assignment)
		}
		next[r.ExpressionAttributeNames[name]] = v
	}
	delete(next, r.ExpressionAttributeNames[remove])
	return next, nil
}

func (m *Memory) query(r request) (any, error) {
	want := fmt.Sprintf("#%s = :log AND #%s BETWEEN :from AND :to", m.keyNames[0], m.keyNames[1])
	if r.KeyConditionExpression != want {
		return nil, validationError("the fake does not support the query %q", r.KeyConditionExpression)
	}
	v := r.ExpressionAttributeValues
	direction := 1
	if r.ScanIndexForward != nil && !*r.ScanIndexForward {
		direction = -1
	}
	isAfterStartKey := func(name string) bool {
		start := r.ExclusiveStartKey[m.keyNames[1]].S
		return start == "" || cmp.Compare(name, start) == direction
	}
	var keys [][2]string
	for key := range m.items {
		inRange := v[":from"].S <= key[1] && key[1] <= v[":to"].S
		if key[0] == v[":log"].S && inRange && isAfterStartKey(key[1]) {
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
		item := m.items[key]
		page.Count++
		if r.Select != "COUNT" {
			page.Items = append(page.Items, item)
		}
		bytes += itemBytes(item)
		if bytes >= maxPageBytes { // the last item may exceed the limit
			partitionKey, sortKey := m.keyNames[0], m.keyNames[1]
			page.LastEvaluatedKey = Item{partitionKey: item[partitionKey], sortKey: item[sortKey]}
			break
		}
	}
	return page, nil
}

func (m *Memory) batchWrite(r request) (any, error) {
	for _, writes := range r.RequestItems {
		if len(writes) == 0 || len(writes) > maxBatchWrites {
			return nil, validationError("the batch has %d writes, want 1 to %d", len(writes), maxBatchWrites)
		}
		for _, w := range writes {
			if w.DeleteRequest != nil {
				const keysOnly = true
				key, err := m.primaryKey(w.DeleteRequest.Key, keysOnly)
				if err != nil {
					return nil, err
				}
				delete(m.items, key)
				continue
			}
			put := w.PutRequest.Item
			replace := func(Item) (Item, error) { return put, nil }
			if err := m.replaceItem(request{Item: put}, put, replace); err != nil {
				return nil, err
			}
		}
	}
	return map[string]any{"UnprocessedItems": struct{}{}}, nil
}
