package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
)

const (
	peerEnv      = "DONGNE_BENCH_PEER" // set in a peer's process; the value is its config in JSON
	maxBodyBytes = 1 << 20
)

// A config describes how to start a system. Only peers use Engine and Addr.
type config struct {
	Engine   string
	Addr     string // listen address, as host:port
	Dir      string // data directory
	Database string // address of the database server, if there is one
	Accounts int    // number of accounts, not counting the bank
	Opening  int64  // initial balance of each account, paid by the bank
}

// A status is the outcome of a transfer. Every status except keyReused is stored with the
// idempotency key.
type status int16

const (
	posted            status = 1
	insufficientFunds status = 2
	unknownAccount    status = 3
	keyReused         status = 4 // the key was already used for a different transfer
)

// A payment is a request for a transfer.
type payment struct {
	key, from, to string
	amount        int64
}

// A result is the outcome of a payment. If replayed is set, it is the stored outcome of an earlier
// payment with the same key.
type result struct {
	status   status
	transfer string // ID of the posted transfer
	replayed bool
}

// An engine stores accounts, transfers and idempotency keys. When its pay method returns, the
// transfer is on disk.
type engine interface {
	pay(ctx context.Context, p payment) (result, error)
	readLedger(ctx context.Context) (ledgerState, error)
	// prepare does the maintenance that the database's manual recommends after a bulk load. No
	// payments run during the call.
	prepare(ctx context.Context) error
	close() error
}

// A batchEngine applies several payments in order, in one commit.
type batchEngine interface {
	payMany(ctx context.Context, ps []payment) ([]result, error)
}

// engines maps each peer engine's name to a function that opens it and creates the accounts.
var engines = map[string]func(context.Context, config) (engine, error){
	"procedure": openProcedure,
	"combiner":  openCombiner,
}

// runPeer serves the engine that configJSON describes, until ctx is canceled.
func runPeer(ctx context.Context, configJSON string) error {
	var c config
	if err := json.Unmarshal([]byte(configJSON), &c); err != nil {
		return err
	}
	e, err := engines[c.Engine](ctx, c)
	if err != nil {
		return err
	}
	srv := &http.Server{Addr: c.Addr, Handler: peerHandler(e)}
	context.AfterFunc(ctx, func() { srv.Close() })
	if err := srv.ListenAndServe(); !errors.Is(err, http.ErrServerClosed) {
		return errors.Join(err, e.close())
	}
	return e.close()
}

// peerHandler returns a minimal HTTP API for an engine. It accepts the pay service's request
// bodies, but its responses have fewer fields.
func peerHandler(e engine) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /transfers", func(w http.ResponseWriter, r *http.Request) { servePayment(e, w, r) })
	if batchCapable, ok := e.(batchEngine); ok {
		mux.HandleFunc("POST /transfers:batch", func(w http.ResponseWriter, r *http.Request) {
			servePayments(batchCapable, w, r)
		})
	}
	mux.HandleFunc("GET /books", func(w http.ResponseWriter, r *http.Request) {
		ledger, err := e.readLedger(r.Context())
		writeJSON(w, http.StatusOK, ledger, err)
	})
	mux.HandleFunc("POST /settle", func(w http.ResponseWriter, r *http.Request) {
		writeJSON(w, http.StatusOK, struct{}{}, e.prepare(r.Context()))
	})
	return mux
}

// A wirePayment is the JSON form of a payment.
type wirePayment struct {
	Key    string `json:"key"`
	From   string `json:"from"`
	To     string `json:"to"`
	Amount struct {
		Amount   string `json:"amount"`
		Currency string `json:"currency"`
	} `json:"amount"`
}

func (p *wirePayment) toPayment(key string) (payment, error) {
	amount, err := strconv.ParseInt(p.Amount.Amount, 10, 64)
	if err != nil || amount <= 0 || p.Amount.Currency != currency || p.From == p.To || key == "" {
		return payment{}, fmt.Errorf("invalid transfer or missing idempotency key: %+v, key %q", *p, key)
	}
	return payment{key: key, from: p.From, to: p.To, amount: amount}, nil
}

// A wireResult is the JSON form of a result.
type wireResult struct {
	Status   int           `json:"status,omitempty"` // set only for the items of a batch
	Replayed bool          `json:"replayed,omitempty"`
	Transfer *wireTransfer `json:"transfer,omitempty"`
	Code     string        `json:"code,omitempty"`
}

type wireTransfer struct {
	ID     string `json:"id"`
	Status string `json:"status"`
}

func (r result) toWire() wireResult {
	switch r.status {
	case posted:
		transfer := &wireTransfer{ID: r.transfer, Status: "posted"}
		return wireResult{Status: http.StatusCreated, Replayed: r.replayed, Transfer: transfer}
	case insufficientFunds:
		return wireResult{Status: http.StatusConflict, Replayed: r.replayed, Code: "insufficient-funds"}
	case unknownAccount:
		return wireResult{Status: http.StatusNotFound, Replayed: r.replayed, Code: "account-unknown"}
	default:
		return wireResult{Status: http.StatusUnprocessableEntity, Code: "idempotency-key-reused"}
	}
}

func servePayment(e engine, w http.ResponseWriter, r *http.Request) {
	var body wirePayment
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxBodyBytes)).Decode(&body); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	p, err := body.toPayment(r.Header.Get("Idempotency-Key"))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	res, err := e.pay(r.Context(), p)
	wire := res.toWire()
	code := wire.Status
	if wire.Replayed {
		w.Header().Set("Idempotency-Replayed", "true")
	}
	// For a single transfer, the status and the replay flag are sent in the status line and a
	// header, so remove them from the body.
	wire.Status, wire.Replayed = 0, false
	if wire.Transfer != nil {
		writeJSON(w, code, wire.Transfer, err)
		return
	}
	writeJSON(w, code, wire, err)
}

func servePayments(e batchEngine, w http.ResponseWriter, r *http.Request) {
	var body struct {
		Items []wirePayment `json:"items"`
	}
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxBodyBytes)).Decode(&body); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	payments := make([]payment, len(body.Items))
	for i := range body.Items {
		var err error
		payments[i], err = body.Items[i].toPayment(body.Items[i].Key)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
	}
	results, err := e.payMany(r.Context(), payments)
	wires := make([]wireResult, len(results))
	for i, result := range results {
		wires[i] = result.toWire()
	}
	writeJSON(w, http.StatusOK, map[string]any{"items": wires}, err)
}

// writeJSON sends body with the status code, or status 500 if err is not nil.
func writeJSON(w http.ResponseWriter, code int, body any, err error) {
	text, encodeErr := json.Marshal(body)
	if err := cmp.Or(err, encodeErr); err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Content-Length", strconv.Itoa(len(text)))
	w.WriteHeader(code)
	w.Write(text)
}
