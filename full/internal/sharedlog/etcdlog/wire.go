package etcdlog

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"dongne/full/internal/sharedlog"
)

const (
	slotKeys      = "slot"
	floorKeys     = "floor"
	numberDigits  = 20
	afterNumbers  = "/:" // ends a key range; ':' sorts after all digits
	maxErrorBytes = 512  // limits the server's message in an error
)

var (
	// errUnsent means that no byte of the request was sent.
	errUnsent = errors.New("request not sent")
	// errMaybeApplied means that etcd has finished processing the request, but its error does not
	// show whether the request was applied. If the request was not applied, it never will be.
	errMaybeApplied = errors.New("the request may have been applied")
	// errReplyTooLong means that the response exceeds maxReplyBytes, or did not arrive in time.
	errReplyTooLong = errors.New("response too large")
	// errHandshake means that one side rejected the TLS handshake or does not use TLS. etcd did not
	// read the request.
	errHandshake = errors.New("TLS handshake failed")
	// errNoGateway means that the server does not serve the JSON API. That is the default if etcd 3.4
	// is started with --config-file (github.com/etcd-io/etcd/issues/12093).
	errNoGateway = errors.New("the server has no JSON gateway; " +
		"use etcd 3.4 or later, and set \"enable-grpc-gateway: true\" in its configuration file")
	// errAuthDisabled means that authentication is disabled.
	errAuthDisabled = errors.New("authentication is not enabled")
)

// misconfigured reports whether an endpoint cannot serve this process until a setting is changed.
// The endpoint has not applied the request, and other endpoints may work.
func misconfigured(err error) bool {
	return errors.Is(err, errHandshake) || errors.Is(err, errNoGateway)
}

// canTryNextEndpoint reports whether an error proves that one endpoint did not apply the request,
// and leaves it possible that another endpoint accepts the request.
func canTryNextEndpoint(err error) bool {
	return errors.Is(err, errUnsent) || misconfigured(err) || errors.Is(err, errToken)
}

// provesNotApplied reports whether an error proves that etcd has not applied a request and never will.
func provesNotApplied(err error) bool {
	rejectedForSize := errors.Is(err, sharedlog.ErrTooLarge) && !errors.Is(err, errMaybeApplied)
	return canTryNextEndpoint(err) || errors.Is(err, sharedlog.ErrRefused) || rejectedForSize
}

// These types are the requests of etcd's JSON gateway, which expects bytes in base64 and 64-bit
// integers as strings.
type (
	rangeRequest struct {
		Key       []byte `json:"key"`
		End       []byte `json:"range_end,omitempty"`
		Limit     int64  `json:"limit,string,omitempty"`
		Order     string `json:"sort_order,omitempty"`
		Target    string `json:"sort_target,omitempty"`
		KeysOnly  bool   `json:"keys_only,omitempty"`
		CountOnly bool   `json:"count_only,omitempty"`
		Revision  int64  `json:"revision,string,omitempty"` // 0 means the newest
	}
	putRequest struct {
		Key   []byte `json:"key"`
		Value []byte `json:"value,omitempty"`
	}
	// condition is a comparison in a transaction. With the target CREATE, it is true if no key in
	// [Key, End) exists. With the target VALUE, it compares the value of Key, and is false if the
	// key does not exist.
	condition struct {
		Key      []byte `json:"key"`
		End      []byte `json:"range_end,omitempty"`
		Target   string `json:"target"`
		Result   string `json:"result"`
		Revision string `json:"create_revision,omitempty"`
		Value    []byte `json:"value,omitempty"`
	}
	operation struct {
		Put    *putRequest   `json:"request_put,omitempty"`
		Range  *rangeRequest `json:"request_range,omitempty"`
		Delete *rangeRequest `json:"request_delete_range,omitempty"`
		Txn    *txnRequest   `json:"request_txn,omitempty"`
	}
	txnRequest struct {
		Conditions []condition `json:"compare,omitempty"`
		Success    []operation `json:"success,omitempty"`
		Failure    []operation `json:"failure,omitempty"`
	}
)

// These types are the responses of the JSON gateway. etcd omits fields that are zero, false or
// empty.
type (
	header struct {
		Revision int64 `json:"revision,string"`
	}
	keyValue struct {
		Key   []byte `json:"key"`
		Value []byte `json:"value"`
	}
	rangeReply struct {
		Header header     `json:"header"`
		KVs    []keyValue `json:"kvs"`
		Count  uint64     `json:"count,string"`
	}
	deleteReply struct {
		Header header `json:"header"`
	}
	txnReply struct {
		Succeeded bool `json:"succeeded"`
		Responses []struct {
			Put   *struct{}   `json:"response_put"`
			Range *rangeReply `json:"response_range"`
			Txn   *txnReply   `json:"response_txn"`
		} `json:"responses"`
	}
)

// key returns the etcd key of a slot or a floor.
func (l *Log) key(kind string, n uint64) []byte {
	return fmt.Appendf(nil, "%s/%s/%0*d", l.prefix, kind, numberDigits, n)
}

// parseKey parses a key that Log.key returned.
func (l *Log) parseKey(kind string, key []byte) (uint64, bool) {
	digits, ok := strings.CutPrefix(string(key), l.prefix+"/"+kind+"/")
	n, err := strconv.ParseUint(digits, 10, 64)
	return n, ok && err == nil && len(digits) == numberDigits
}

// keysAbsent returns a condition that holds if no key in [key, end) exists. If end is nil, it tests
// only the one key. etcd treats the create revision of a missing key as 0.
func keysAbsent(key, end []byte) condition {
	return condition{Key: key, End: end, Target: "CREATE", Result: "EQUAL", Revision: "0"}
}

// createRequest returns a transaction that writes a slot if it is free. If the write is not
// possible, the transaction returns three results instead:
//
//   - up to prefetch slots, starting at the given one
//   - the floor
//   - whether the previous slot is unchanged
func (l *Log) createRequest(slot uint64, data []byte, prefetch int) txnRequest {
	slots := l.slotsRequest(slot, prefetch)
	floor := l.floorRequest(slot - 1)
	higherFloor := l.floorRequest(slot)
	previousUnchanged := l.previousSlotConditions(slot)
	conditions := []condition{
		keysAbsent(l.key(slotKeys, slot), nil),
		keysAbsent(higherFloor.Key, higherFloor.End),
	}
	return txnRequest{
		Conditions: append(conditions, previousUnchanged...),
		Success:    []operation{{Put: &putRequest{Key: l.key(slotKeys, slot), Value: data}}},
		Failure: []operation{
			{Range: &slots}, {Range: &floor}, {Txn: &txnRequest{Conditions: previousUnchanged}},
		},
	}
}

// readRequest returns a transaction that reads up to prefetch slots, starting at the given one. It
// also reads the floor, if the floor is at or above that slot. The transaction succeeds if the
// previous slot is unchanged.
//
// etcd omits the field Succeeded when it is false, so a failed transaction would look like a
// response that has lost this field. To tell the two apart, the failure branch reads the floor
// twice.
func (l *Log) readRequest(slot uint64, prefetch int) txnRequest {
	slots, floor := l.slotsRequest(slot, prefetch), l.floorRequest(slot-1)
	reads := []operation{{Range: &slots}, {Range: &floor}}
	return txnRequest{
		Conditions: l.previousSlotConditions(slot),
		Success:    reads,
		Failure:    append(reads[:2:2], operation{Range: &floor}),
	}
}

// slotsRequest reads up to count slots, starting at slot.
func (l *Log) slotsRequest(slot uint64, count int) rangeRequest {
	r := rangeRequest{Key: l.key(slotKeys, slot), Limit: int64(count)}
	if end := slot + uint64(count); count > 1 && end > slot {
		r.End = l.key(slotKeys, end)
	}
	return r
}

// floorRequest returns a request for the highest floor key above the given slot.
func (l *Log) floorRequest(slot uint64) rangeRequest {
	return rangeRequest{
		Key:      l.key(floorKeys, slot+1),
		End:      []byte(l.prefix + "/" + floorKeys + afterNumbers),
		Limit:    1,
		Order:    "DESCEND",
		Target:   "KEY",
		KeysOnly: true,
	}
}

// setFloorRequest returns a transaction that sets the floor and deletes lower floor keys. The
// transaction fails if the slot at the new floor has changed since this process read that slot. If
// a higher floor key exists, it remains and takes precedence.
func (l *Log) setFloorRequest(floor uint64) txnRequest {
	lower := rangeRequest{Key: l.key(floorKeys, 0), End: l.key(floorKeys, floor)}
	return txnRequest{
		Conditions: l.previousSlotConditions(floor + 1),
		Success:    []operation{{Put: &putRequest{Key: l.key(floorKeys, floor)}}, {Delete: &lower}},
	}
}

// deleteRequest deletes the slots in [from, to) if the floor's key exists. That key has an empty
// value, so the condition compares its value with the empty string.
func (l *Log) deleteRequest(from, to, floor uint64) txnRequest {
	slots := rangeRequest{Key: l.key(slotKeys, from), End: l.key(slotKeys, to)}
	return txnRequest{
		Conditions: []condition{{Key: l.key(floorKeys, floor), Target: "VALUE", Result: "EQUAL"}},
		Success:    []operation{{Delete: &slots}},
	}
}

func encode(request any) []byte {
	body, err := json.Marshal(request)
	if err != nil {
		panic("etcdlog: " + err.Error()) // these types can always be encoded
	}
	return body
}

// parseErrorResponse converts an error response. etcd 3.4 and 3.5 send the fields error, message
// and code, and later versions send code, message and details.
func parseErrorResponse(status int, body []byte) error {
	var e struct {
		Error   json.RawMessage `json:"error"`
		Message string          `json:"message"`
	}
	message := ""
	if json.Unmarshal(body, &e) == nil {
		json.Unmarshal(e.Error, &message) // ignored unless it is a string
	}
	message = cmp.Or(e.Message, message, string(body))
	message = strings.TrimSpace(message[:min(len(message), maxErrorBytes)])
	err := fmt.Errorf("%d %q", status, message)
	if status == http.StatusNotFound && message == "404 page not found" { // from etcd's ServeMux
		return fmt.Errorf("%w (%w)", errNoGateway, err)
	}
	for text, sentinel := range errorsByMessage {
		if strings.Contains(message, text) {
			return fmt.Errorf("%w: %w", sentinel, err)
		}
	}
	return err
}

// errorsByMessage maps parts of etcd's messages to errors. No message contains more than one of them.
var errorsByMessage = map[string]error{
	"database space exceeded": fmt.Errorf("%w (%w)", sharedlog.ErrFull, errMaybeApplied),
	"message larger than max": fmt.Errorf("%w (%w)", sharedlog.ErrTooLarge, errMaybeApplied),

	"request is too large":                      sharedlog.ErrTooLarge,
	"etcdserver: invalid auth token":            errToken,
	"auth: revision in header is old":           errToken,
	"etcdserver: revision of auth store is old": errToken,
	"etcdserver: user name is empty":            errToken,
	"etcdserver: authentication is not enabled": errAuthDisabled,
	"etcdserver: permission denied":             sharedlog.ErrRefused,
	": authentication failed":                   sharedlog.ErrRefused,
	"CommonName of client": fmt.Errorf("%w (with authentication enabled, "+
		"etcd rejects client certificates that have a common name)",
		sharedlog.ErrRefused),
}
