package main

import (
	"context"
	"fmt"
	"regexp"
	"sync/atomic"

	gqlerrors "github.com/graph-gophers/graphql-go/errors"
	"github.com/graph-gophers/graphql-go/trace/noop"

	"dongne/internal/serve"
)

// These limits are checked before a query runs.
const (
	maxBodyBytes  = 32 << 10
	maxDepth      = 15   // the depth of the introspection query of graphql-js
	maxSelections = 1000 // after fragments are expanded
	maxNameRunes  = 100
)

// These limits are enforced while a query runs, so they count its actual work, whichever aliases,
// fragments and lists cause that work. They must allow a list of the default page size nested in
// every item of another such list. The largest such query requests the listings of every room's
// other members.
const (
	maxCost  = 25_000 // each field of each object in the result costs 1 point
	textCost = 10     // the cost of a "text" field, which can be long

	// A nested list needs one request for each parent, and a page of rooms has up to maxOthers
	// parents per room. The added 1 leaves requests for the outer list and the loaders' batches.
	maxUpstreamRequests = maxPageItems * (maxOthers + 1)
)

// longName matches a name that has more than maxNameRunes characters. It does not match a long
// cursor in a string argument, because a quote or a hyphen follows each part of a cursor. It
// matches all Unicode letters and digits, because the library's lexer accepts them in names.
var longName = regexp.MustCompile(fmt.Sprintf(`[\pL\pN_]{%d,}[^\pL\pN_"-]`, maxNameRunes+1))

// checkNames rejects very long aliases, which the response would repeat for every item of a list.
func checkNames(query string) error {
	if name := longName.FindString(query); name != "" {
		return serve.Invalid("query", "the name %.20s… has more than %d characters; shorten it",
			name, maxNameRunes)
	}
	return nil
}

// A budget cancels a query that spends more than its limit.
type budget struct {
	spent  atomic.Int64
	limit  int64
	unit   string
	cancel context.CancelCauseFunc
}

func (b *budget) spend(amount int64) {
	if b.spent.Add(amount) > b.limit {
		b.cancel(&queryError{Code: "query-too-costly", Detail: fmt.Sprintf(
			"the query needs more than %d %s; request fewer fields or smaller pages", b.limit, b.unit)})
	}
}

// A costTracer charges for each field before the library resolves it, including introspection.
type costTracer struct{ noop.Tracer }

func (costTracer) TraceField(
	ctx context.Context, _, _, field string, _ bool, _ map[string]any,
) (context.Context, func(*gqlerrors.QueryError)) {
	cost := int64(1)
	if field == "text" {
		cost = textCost
	}
	callerFrom(ctx).cost.spend(cost)
	return ctx, func(*gqlerrors.QueryError) {}
}
