// This program makes a payment with oapi-codegen's client. See TestDocumentedClientsPay.
package main

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"os"

	"dongne/full/test/e2e/clients/pay"
)

func addToken(_ context.Context, r *http.Request) error {
	r.Header.Set("Authorization", "Bearer "+os.Getenv("TOKEN"))
	return nil
}

func main() {
	client, err := pay.NewClientWithResponses(os.Getenv("PAY_URL"), pay.WithRequestEditorFn(addToken))
	if err != nil {
		log.Fatal(err)
	}
	money := pay.MoneyAsked{Currency: "KRW"}
	if err := money.Amount.FromAmountAsked1(700); err != nil {
		log.Fatal(err)
	}
	from, to := "acct_minji:KRW", os.Getenv("TO")
	body := pay.TransferJSONRequestBody{From: &from, To: &to, Amount: &money}
	params := &pay.TransferParams{IdempotencyKey: "oapi-codegen"}
	response, err := client.TransferWithResponse(context.Background(), params, body)
	if err != nil {
		log.Fatal(err)
	}
	if response.JSON201 == nil {
		log.Fatalf("the payment failed: %s", response.Body)
	}
	fmt.Println(response.JSON201.Status, response.JSON201.Amount.Amount)
}
