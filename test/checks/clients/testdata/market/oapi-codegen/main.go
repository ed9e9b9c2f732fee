// This program sells an item with oapi-codegen's client. See TestSavedSpecGivesWorkingClients.
// An unexpected status leaves a response's field nil, so the program then panics at that line.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"log"
	"net/http"
	"os"
	"strconv"
	"strings"

	api "dongne/test/checks/clients/api"
)

var ctx = context.Background()

func must[T any](value T, err error) T {
	if err != nil {
		log.Panic(err)
	}
	return value
}

func wantStatus(status int, response interface{ StatusCode() int }) {
	if response.StatusCode() != status {
		log.Panicf("got status %d, want %d", response.StatusCode(), status)
	}
}

type user struct {
	*api.ClientWithResponses
	login string
}

func main() {
	anna, bo := signUp("anna"), signUp("bo")
	list(anna, bo, findRegion(anna))
	listing := find(bo)
	chat(anna, bo, listing)

	order := api.BuyListingJSONRequestBody{
		Listing: *listing.Id, Price: *listing.Price, Version: listing.Version,
	}
	for range 2 {
		fmt.Println("purchase:", must(bo.BuyListingWithResponse(ctx, order)).StatusCode())
	}
	for _, u := range []user{anna, bo} {
		for _, sale := range must(u.ListSalesWithResponse(ctx)).JSON200.Items {
			fmt.Printf("%s: %s bought %s %s from %s for %d\n",
				u.login, sale.Buyer, sale.Listing, *sale.Title, sale.Seller, sale.Price)
		}
		fmt.Printf("%s: balance %s\n", u.login, u.balance())
	}
}

// signUp returns a new user, whose token has been refreshed as JSON and then as a form.
func signUp(login string) user {
	url := os.Getenv("GATEWAY_URL")
	anonymous := must(api.NewClientWithResponses(url))
	const password = "sunny day in seoul"
	account := api.SignUpJSONRequestBody{Login: login, Password: password}
	wantStatus(202, must(anonymous.SignUpWithResponse(ctx, account)))
	credentials := api.LogInJSONRequestBody{Login: login, Password: password}
	first := must(anonymous.LogInWithResponse(ctx, credentials)).JSON200
	second := must(anonymous.TokenWithResponse(ctx, grantOf(first))).JSON200
	third := must(anonymous.TokenWithFormdataBodyWithResponse(ctx, grantOf(second))).JSON200

	addToken := func(_ context.Context, r *http.Request) error {
		r.Header.Set("Authorization", "Bearer "+third.AccessToken)
		return nil
	}
	u := user{must(api.NewClientWithResponses(url, api.WithRequestEditorFn(addToken))), login}
	wantStatus(204, must(u.OpenWalletWithResponse(ctx)))
	isRefreshed := grantOf(first) != grantOf(second) && grantOf(second) != grantOf(third)
	fmt.Printf("%s: refreshed %t, balance %s\n", login, isRefreshed, u.balance())
	return u
}

func grantOf(tokens *api.Tokens) api.RefreshGrant {
	return api.RefreshGrant{GrantType: "refresh_token", RefreshToken: tokens.RefreshToken}
}

func (u user) balance() api.Amount {
	return must(u.GetAccountWithResponse(ctx, "acct_"+u.login+":KRW")).JSON200.Posted.Amount
}

func findRegion(u user) (id string) {
	fmt.Print("regions:")
	for _, region := range must(u.RegionsWithResponse(ctx, nil)).JSON200.Items {
		fmt.Print(" ", region.Id)
	}
	fmt.Println()
	position := &api.LookupParams{Lon: 126.91, Lat: 37.55}
	region := must(u.LookupWithResponse(ctx, position)).JSON200.Regions[0]
	fmt.Println("lookup:", region.Id, region.Name)
	return region.Id
}

func list(anna, bo user, region string) {
	// Go's JSON takes six bytes for a "<", so the request is much longer than the description.
	description := strings.Repeat("<", must(strconv.Atoi(os.Getenv("MAX_LENGTH"))))
	bookcase := api.Listing{
		Title: "Bookcase", Body: &description, Region: &region, Price: new(int64(30000)),
	}
	lamp := api.Listing{Title: "Lamp", Region: &region}
	wantStatus(204, must(anna.PutListingWithResponse(ctx, "k1", bookcase)))
	wantStatus(204, must(bo.PutListingWithResponse(ctx, "k1", lamp)))

	printRejection := func(label, key string, listing api.Listing) {
		response := must(anna.PutListingWithResponse(ctx, key, listing))
		fmt.Println(label, response.StatusCode(), response.ApplicationproblemJSONDefault.Code)
	}
	long, lost := bookcase, bookcase
	long.Body = new(description + "a")
	printRejection("one more byte:", "long", long)
	lost.Region = new("nowhere")
	printRejection("region nowhere:", "lost", lost)
}

func find(u user) api.Document {
	found := must(u.SearchWithResponse(ctx, &api.SearchParams{Q: new("book")})).JSON200
	for _, hit := range found.Items {
		d := hit.Document
		fmt.Printf("q=book: %s %s from %s for %d, %d bytes\n",
			*d.Id, d.Title, *d.Seller, *d.Price, len(*d.Body))
	}
	for _, seller := range []string{"anna", "bo"} {
		page := must(u.SearchWithResponse(ctx, &api.SearchParams{Seller: &seller})).JSON200
		fmt.Printf("seller=%s:", seller)
		for _, hit := range page.Items {
			fmt.Print(" ", *hit.Document.Id)
		}
		fmt.Println()
	}
	return found.Items[0].Document
}

func chat(seller, buyer user, listing api.Document) {
	stream := must(seller.Stream(ctx, nil)) // StreamWithResponse would wait for the stream's end.
	defer stream.Body.Close()
	lines := bufio.NewScanner(stream.Body)
	printEvent(lines, "")

	key := &api.CreateRoomParams{IdempotencyKey: new("room")}
	created := must(buyer.CreateRoomWithResponse(ctx, key, api.CreateRoomJSONRequestBody{
		Kind: "group", Name: &listing.Title, Members: &[]string{*listing.Seller},
	})).JSON201
	printEvent(lines, created.Id)
	room := must(seller.GetRoomWithResponse(ctx, created.Id)).JSON200
	fmt.Printf("room: %s of %s with %s\n", *room.Name, room.Owner, strings.Join(room.Members, " "))

	post := func(u user, text string) (id string) {
		body := api.PostMessageJSONRequestBody{Text: text}
		return must(u.PostMessageWithResponse(ctx, room.Id, nil, body)).JSON201.Id
	}
	questionID := post(buyer, "아직 있나요?")
	printEvent(lines, questionID)
	post(seller, "Yes.")
	var history []string
	for _, m := range must(buyer.ListMessagesWithResponse(ctx, room.Id, nil)).JSON200.Items {
		history = append(history, m.From+": "+m.Text)
	}
	fmt.Println("messages:", strings.Join(history, " | "))
}

// printEvent prints the next event, and whether it is about the room or the message with this ID.
func printEvent(lines *bufio.Scanner, id string) {
	switch e := must(must(readEvent(lines)).ValueByDiscriminator()).(type) {
	case api.ReadyEvent:
		fmt.Println("event:", e.Event)
	case api.RoomEvent:
		fmt.Printf("event: room %s, same ID %t\n", e.Data.Kind, e.Data.Room == id)
	case api.MessageEvent:
		m := e.Data
		fmt.Printf("event: message from %s, same ID %t: %s\n", m.From, m.Id == id, m.Text)
	default:
		log.Panicf("unexpected event %+v", e)
	}
}

func readEvent(lines *bufio.Scanner) (event api.StreamEvent, err error) {
	name := "message"
	for lines.Scan() {
		field, value, _ := strings.Cut(lines.Text(), ": ")
		switch field {
		case "event":
			name = value
		case "data":
			err := json.Unmarshal(fmt.Appendf(nil, `{"event":%q,"data":%s}`, name, value), &event)
			return event, err
		}
	}
	return event, fmt.Errorf("the stream has ended: %v", lines.Err())
}
