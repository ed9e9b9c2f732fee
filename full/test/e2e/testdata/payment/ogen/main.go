// This program makes a payment with ogen's client. See TestDocumentedClientsPay.
package main

import (
	"context"
	"fmt"
	"log"
	"os"

	"dongne/full/test/e2e/clients/pay"

	"github.com/ogen-go/ogen/ogenerrors"
)

// bearer identifies the caller with an access token.
type bearer string

func (b bearer) Token(context.Context, pay.OperationName) (pay.Token, error) {
	return pay.Token{Token: string(b)}, nil
}

func (bearer) UserHeader(context.Context, pay.OperationName) (pay.UserHeader, error) {
	return pay.UserHeader{}, ogenerrors.ErrSkipClientSecurity
}

func main() {
	client, err := pay.NewClient(os.Getenv("PAY_URL"), bearer(os.Getenv("TOKEN")))
	if err != nil {
		log.Fatal(err)
	}
	money := pay.MoneyAsked{Amount: pay.NewInt64AmountAsked(700), Currency: "KRW"}
	body := &pay.TransferReq{
		From:   pay.NewOptAccountAsked("acct_minji:KRW"),
		To:     pay.NewOptAccountAsked(pay.AccountAsked(os.Getenv("TO"))),
		Amount: pay.NewOptNilMoneyAsked(money),
	}
	params := pay.TransferParams{IdempotencyKey: "ogen"}
	response, err := client.Transfer(context.Background(), body, params)
	if err != nil {
		log.Fatal(err)
	}
	sent, ok := response.(*pay.TransferAnswerHeaders)
	if !ok {
		log.Fatalf("the payment failed: %+v", response)
	}
	fmt.Println(sent.Response.Status, sent.Response.Amount.Amount)
}
