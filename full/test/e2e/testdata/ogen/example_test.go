// This example calls the pay service at PAY_URL with a client that ogen has generated.
// TestOgenClients generates the client, and runs the example.
package ogen_test

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"strings"

	"dongne/full/test/e2e/clients/pay"

	"github.com/ogen-go/ogen/ogenerrors"
)

// developer identifies the caller to a service in open mode.
type developer struct{}

func (developer) Token(context.Context, pay.OperationName) (pay.Token, error) {
	return pay.Token{}, ogenerrors.ErrSkipClientSecurity
}

func (developer) UserHeader(context.Context, pay.OperationName) (pay.UserHeader, error) {
	return pay.UserHeader{APIKey: "minji"}, nil
}

// laterRelease sends requests, and adds a field to every JSON object in their responses.
type laterRelease struct{}

func (laterRelease) Do(r *http.Request) (*http.Response, error) {
	w, err := http.DefaultClient.Do(r)
	if err != nil || !strings.HasSuffix(w.Header.Get("Content-Type"), "json") {
		return w, err
	}
	defer w.Body.Close()
	body, err := io.ReadAll(w.Body)
	body = bytes.ReplaceAll(body, []byte(`{"`), []byte(`{"added_later":1,"`))
	w.Body = io.NopCloser(bytes.NewReader(body))
	return w, err
}

// streaming requests a stream, as docs/clients.md describes.
type streaming struct{}

func (streaming) Do(r *http.Request) (*http.Response, error) {
	r.Header.Set("Accept", "text/event-stream")
	return http.DefaultClient.Do(r)
}

// as returns a response, which must have the type T.
func as[T any](response any, err error) T {
	result, ok := response.(T)
	if err != nil || !ok {
		log.Fatalf("got %+v and error %v, want a %T", response, err, result)
	}
	return result
}

func Example() {
	ctx := context.Background()
	url := os.Getenv("PAY_URL")
	client := as[*pay.Client](pay.NewClient(url, developer{}, pay.WithClient(laterRelease{})))
	for id, kind := range map[string]pay.AccountKind{"cash": "asset", "wallet": "liability"} {
		account := &pay.OpenAccountReq{
			ID: pay.NewOptString(id), Currency: "KRW", Kind: pay.NewOptAccountKind(kind),
		}
		as[*pay.AccountHeaders](client.OpenAccount(ctx, account, pay.OpenAccountParams{IdempotencyKey: id}))
	}
	send := func(key, from, to string, amount pay.AmountAsked) (pay.TransferRes, error) {
		return client.Transfer(ctx, &pay.TransferReq{
			From:   pay.NewOptAccountAsked(pay.AccountAsked(from)),
			To:     pay.NewOptAccountAsked(pay.AccountAsked(to)),
			Amount: pay.NewOptNilMoneyAsked(pay.MoneyAsked{Amount: amount, Currency: "KRW"}),
		}, pay.TransferParams{IdempotencyKey: key})
	}
	sent := as[*pay.TransferAnswerHeaders](send("k1", "cash", "wallet", pay.NewInt64AmountAsked(5e9)))
	fmt.Println("transfer:", sent.Response.Status, sent.Response.Amount.Amount)
	rejected := as[*pay.WriteProblemAnswerStatusCodeWithHeaders](
		send("k2", "wallet", "cash", pay.NewStringAmountAsked("5000000001")))
	fmt.Println("problem:", rejected.Response.Code, rejected.Response.Outcome)

	events := as[*pay.EventsOKApplicationJSON](client.Events(ctx, pay.EventsParams{}))
	for _, event := range events.Items {
		fmt.Println("event:", event.Type, event.Data.Type)
	}

	client = as[*pay.Client](pay.NewClient(url, developer{}, pay.WithClient(streaming{})))
	params := pay.EventsParams{After: pay.NewOptString(events.Next)}
	stream := as[*pay.EventsOKRawTextEventStream](client.Events(ctx, params))
	defer stream.Response.Body.Close()
	as[*pay.TransferAnswerHeaders](send("k3", "wallet", "cash", pay.NewInt64AmountAsked(1)))
	for lines := bufio.NewScanner(stream.Response.Body); lines.Scan(); {
		if data, ok := strings.CutPrefix(lines.Text(), "data: "); ok {
			var event pay.Event
			err := event.UnmarshalJSON([]byte(data))
			fmt.Println("stream:", event.Type, err)
			return
		}
	}

	// Output:
	// transfer: posted 5000000000
	// problem: insufficient-funds not_applied
	// event: dongne.pay.account.opened AccountAsMade
	// event: dongne.pay.account.opened AccountAsMade
	// event: dongne.pay.transfer.posted Transfer
	// stream: dongne.pay.transfer.posted <nil>
}
