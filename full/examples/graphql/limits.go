package main

import (
	"context"
	"fmt"
	"regexp"
	"sync/atomic"

	gqlerrors "github.com/graph-gophers/graphql-go/errors"
	"github.com/graph-gophers/graphql-go/trace/noop"

	"dongne/full/internal/serve"
)

// These limits are checked before a query runs.
const (
	maxBodyBytes  = 32 << 10
	maxDepth      = 15   // enough for the introspection query of graphql-js
	maxSelections = 1000 // after fragments are expanded
	maxNameRunes  = 100
)

// These limits are enforced while a query runs, so they count the work that it really does,
// including work that aliases, fragments and lists multiply.
//
// They must be high enough for two nested lists of the default page size. The largest such query
// requests a page of rooms, the other members of each room, and the listings of each member.
const (
	maxCost  = 25_000 // each field of each object in the result costs 1 point
	textCost = 10     // the cost of a "text" field, which can be long

	// maxUpstreamRequests limits the requests to the services. The listings of each member need a
	// separate request, and each room in a page has up to maxOthers members. One more request per
	// room leaves enough for the page of rooms itself and for the loaders' batches.
	maxUpstreamRequests = maxPageItems * (maxOthers + 1)
)

// longName matches a name that has more than maxNameRunes characters. A pagination cursor in a
// string argument can be just as long. To exclude cursors, the match must not be followed by a
// quote or a hyphen, one of which ends every run of letters and digits in a cursor. The pattern
// covers all Unicode letters and digits, because the library's lexer accepts them in names.
var longName = regexp.MustCompile(fmt.Sprintf(`[\pL\pN_]{%d,}[^\pL\pN_"-]`, maxNameRunes+1))

// checkNames rejects a query that contains a very long name. The name could be an alias, which the
// response would repeat for every item of a list.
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

// A costTracer charges each field to the query's cost budget before the library resolves the field.
// Introspection fields are charged too.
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
