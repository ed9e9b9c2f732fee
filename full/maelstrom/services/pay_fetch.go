package services

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"

	"dongne/full/internal/wait"
	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/services/paycheck"
)

// A stateFetcher fetches the final state of one pay node.
type stateFetcher struct {
	process
	client *client
	node   string
}

// fetchAll fetches the node's events. It then fetches the given accounts and the system accounts,
// each with its statement, and the transfers that transfersWithTotals selects.
func (f *stateFetcher) fetchAll(ctx context.Context, accounts []string) paycheck.FinalState {
	state := paycheck.FinalState{
		Node:       f.node,
		Accounts:   map[string]paycheck.Account{},
		Statements: map[string][]paycheck.Statement{},
		Transfers:  map[string]paycheck.Transfer{},
	}
	end, _ := f.begin("look", nil)
	state.Events, state.Err = f.fetchEvents(ctx)
	if state.Err != nil {
		end(history.Fail, f.node, nil, state.Err)
		return state
	}
	var mu sync.Mutex // guards state
	var jobs []func() error
	for _, id := range append(accounts, f.systemAccounts(state.Events)...) {
		jobs = append(jobs, func() error { return f.fetchAccount(ctx, &state, &mu, id) })
	}
	for _, id := range transfersWithTotals(state.Events) {
		jobs = append(jobs, func() error {
			var t paycheck.Transfer
			err := f.get(ctx, "/transfers/"+id, &t)
			mu.Lock()
			defer mu.Unlock()
			state.Transfers[id] = t
			return err
		})
	}
	state.Err = runLimited(finalFetchConcurrency, jobs)
	if state.Err != nil {
		end(history.Fail, f.node, nil, state.Err)
		return state
	}
	end(history.OK, f.node, map[string]int{
		"accounts":  len(state.Accounts),
		"events":    len(state.Events),
		"transfers": len(state.Transfers),
	}, nil)
	return state
}

// runLimited runs all jobs, at most n at a time, and returns the first error.
func runLimited(n int, jobs []func() error) error {
	semaphore, errs := make(chan bool, n), make([]error, len(jobs))
	var working sync.WaitGroup
	for i, job := range jobs {
		semaphore <- true
		working.Go(func() {
			errs[i] = job()
			<-semaphore
		})
	}
	working.Wait()
	return cmp.Or(errs...)
}

// get fetches path into v. It retries network errors and the statuses 429 and 5xx, because a node
// may be busy although all faults have ended.
func (f *stateFetcher) get(ctx context.Context, path string, v any) (err error) {
	for range maxAttempts {
		err = f.client.get(ctx, f.node, path, v)
		status, ok := err.(statusError)
		permanent := ok && status.status < 500 && status.status != http.StatusTooManyRequests
		if err == nil || permanent {
			break
		}
		if wait.Sleep(ctx, maxRetryDelay) != nil {
			break
		}
	}
	if err != nil {
		return fmt.Errorf("GET %s: %w", path, err)
	}
	return nil
}

// fetchAccount adds an account and all pages of its statement to state. It skips a system account
// that pay does not expose.
func (f *stateFetcher) fetchAccount(
	ctx context.Context, state *paycheck.FinalState, mu *sync.Mutex, id string,
) error {
	var a paycheck.Account
	if err := f.get(ctx, "/accounts/"+url.PathEscape(id), &a); err != nil {
		var status statusError
		if strings.HasPrefix(id, paycheck.SystemPrefix) && errors.As(err, &status) &&
			status.status == http.StatusNotFound {
			return nil
		}
		return err
	}
	var pages []paycheck.Statement
	for cursor := ""; len(pages) < maxPages; {
		var page paycheck.Statement
		path := fmt.Sprintf("/accounts/%s/entries?limit=%d&cursor=%s",
			url.PathEscape(id), payPageSize, url.QueryEscape(cursor))
		if err := f.get(ctx, path, &page); err != nil {
			return err
		}
		pages = append(pages, page)
		cursor = page.Next
		if cursor == "" {
			break
		}
	}
	mu.Lock()
	defer mu.Unlock()
	state.Accounts[id], state.Statements[id] = a, pages
	return nil
}

// An eventsPage is a response to GET /events.
type eventsPage struct {
	Items []paycheck.Event
	Next  string
}

func eventsPath(cursor string) string {
	return fmt.Sprintf("/events?limit=%d&after=%s", payPageSize, url.QueryEscape(cursor))
}

func (f *stateFetcher) fetchEvents(ctx context.Context) (all []paycheck.Event, err error) {
	cursor := ""
	for range maxPages {
		var page eventsPage
		if err := f.get(ctx, eventsPath(cursor), &page); err != nil {
			return nil, err
		}
		if len(page.Items) == 0 {
			return all, nil
		}
		all = append(all, page.Items...)
		cursor = page.Next
	}
	return nil, fmt.Errorf("GET /events on %s returned more than %d pages", f.node, maxPages)
}

// systemAccounts returns pay's internal accounts that the events involve. These are the system
// accounts in the legs of the transfers, and the transit accounts of transfers between shards.
func (f *stateFetcher) systemAccounts(events []paycheck.Event) []string {
	found := map[string]bool{}
	for i := range events {
		t, ok := events[i].Transfer()
		if ok && events[i].IsCrossShard() {
			found[paycheck.TransitAccount(t.Amount.Currency, events[i].Source)] = true
		}
		for _, leg := range t.Legs {
			if strings.HasPrefix(leg.Account, paycheck.SystemPrefix) {
				found[leg.Account] = true
			}
		}
	}
	return sortedKeys(found)
}

// transfersWithTotals returns the IDs of the holds, the claimable transfers and the transfers that
// have a refund. Pay reports totals for these transfers, such as the captured and refunded amounts.
// The events do not contain the totals, so the transfers must be fetched.
func transfersWithTotals(events []paycheck.Event) []string {
	found := map[string]bool{}
	for _, e := range events {
		switch t, _ := e.Transfer(); t.Kind {
		case "hold", "claimable":
			found[t.ID] = true
		case "refund":
			found[t.Parent] = true
		}
	}
	return sortedKeys(found)
}
