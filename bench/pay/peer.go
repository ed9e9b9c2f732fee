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
	peerEnv      = "DONGNE_BENCH_PEER" // set: this process serves a peer, and the value is its config
	maxBodyBytes = 1 << 20
)

// config says how to start a system. Engine and Addr are for a peer's process.
type config struct {
	Engine   string
	Addr     string // to listen on, host:port
	Dir      string // of its own
	Database string // where its database is, if that is a process of its own
	Accounts int    // besides the bank
	Opening  int64  // balance of each account, from the bank
}

// openingBalance returns the opening balance of account i.
func (c config) openingBalance(i int) int64 {
	if i == bank {
		return -int64(c.Accounts) * c.Opening
	}
	return c.Opening
}

// status is what became of a transfer: the first three are final for its key.
type status int16

const (
	posted            status = 1
	insufficientFunds status = 2 // the payer's balance is too small
	unknownAccount    status = 3 // an account does not exist
	keyReused         status = 4 // the key belongs to another transfer
)

// payment is a transfer to make.
type payment struct {
	key, from, to string
	amount        int64
}

// result is what became of a payment. Replayed: it was an earlier one with the same key.
type result struct {
	status   status
	transfer string // id, of what was posted
	replayed bool
}

// engine keeps accounts, transfers and keys durably: when pay returns, they are on disk.
type engine interface {
	pay(ctx context.Context, p payment) (result, error)
	readLedger(ctx context.Context) (ledgerState, error)
	// prepare makes ready for a measurement with so many clients: what the manual advises to do after a bulk load, and
	// settings that fit their number. There are no payments meanwhile.
	prepare(ctx context.Context, clients int) error
	close() error
}

// batchEngine pays many, in their order, in one commit.
type batchEngine interface {
	payMany(ctx context.Context, ps []payment) ([]result, error)
}

// engines are all engines that a peer's process can serve, opened and filled with accounts.
var engines = map[string]func(context.Context, config) (engine, error){
	"procedure":   openProcedure,
	"combiner":    openCombiner,
	"bolt-batch":  openBoltBatch,
	"bolt-update": openBoltUpdate,
	"etcd-cas":    openCAS,
}

// runPeer serves an engine until ctx ends. text is a config in JSON.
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

// peerHandler is HTTP around an engine and as little of it as can be: the bodies are pay's, with fewer fields in the answers.
func peerHandler(e engine) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /transfers", func(w http.ResponseWriter, r *http.Request) { servePayment(e, w, r) })
	if batchCapable, ok := e.(batchEngine); ok {
		mux.HandleFunc("POST /transfers:batch", func(w http.ResponseWriter, r *http.Request) { servePayments(batchCapable, w, r) })
	}
	mux.HandleFunc("GET /books", func(w http.ResponseWriter, r *http.Request) {
		ledger, err := e.readLedger(r.Context())
		writeJSON(w, http.StatusOK, ledger, err)
	})
	mux.HandleFunc("POST /settle", func(w http.ResponseWriter, r *http.Request) {
		clients, err := strconv.Atoi(r.FormValue("clients"))
		writeJSON(w, http.StatusOK, struct{}{}, cmp.Or(err, e.prepare(r.Context(), max(1, clients))))
	})
	return mux
}

// wirePayment is a transfer in JSON.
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
	return payment{key, p.From, p.To, amount}, nil
}

// wireResult answers a transfer in JSON.
type wireResult struct {
	Status   int           `json:"status,omitempty"` // of an item in a batch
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
		return wireResult{http.StatusCreated, r.replayed, &wireTransfer{r.transfer, "posted"}, ""}
	case insufficientFunds:
		return wireResult{http.StatusConflict, r.replayed, nil, "insufficient-funds"}
	case unknownAccount:
		return wireResult{http.StatusNotFound, r.replayed, nil, "account-unknown"}
	default:
		return wireResult{http.StatusUnprocessableEntity, false, nil, "idempotency-key-reused"}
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
		if payments[i], err = body.Items[i].toPayment(body.Items[i].Key); err != nil {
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
