package e2e

import (
	"bytes"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testwait"
)

// firstRequests are the operations that a new client developer tries first, in an order in which
// they succeed. Each has the demo user who is allowed to call it ("" for no credentials), and a
// text that the response must contain.
var firstRequests = []struct{ user, operation, want string }{
	{"", "auth_signUp", ""},
	{"", "auth_logIn", "access_token"},
	{"minji", "auth_addAPIKey", "nightly export"},
	{"admin", "auth_invite", "code"},
	{"admin", "auth_getUser", "junho"},

	{"minji", "chat_createRoom", "junho"},
	{"minji", "chat_postMessage", "bicycle"},
	{"junho", "chat_listMessages", "bicycle"},
	{"minji", "chat_setRoomSettings", ""},
	{"minji", "chat_searchMessages", "bike"},

	{"minji", "geo_lookup", "r0001"},
	{"minji", "geo_lookupBatch", "r0001"},
	{"minji", "geo_near", "r0001"},
	{"minji", "geo_region", "Polygon"},
	{"minji", "geo_presentTile", "r0001"},

	{"admin", "search_putDocument", "position"},
	{"minji", "search_document", "자전거"},
	{"admin", "search_bulk", "position"},
	{"minji", "search_searchByBody", "자전거"},

	{"minji", "pay_openAccount", "KRW"},
	{"minji", "pay_transfer", "Coffee"},
	{"minji", "pay_statement", "Coffee"},
	{"minji", "pay_getUser", "junho"},

	{"admin", "logs_ingest", ""},
	{"admin", "logs_searchByBody", "payment declined"},
	{"admin", "logs_setTopic", "orders"},
	{"admin", "logs_sendMessages", "partition"},
	{"admin", "logs_pollMessages", "minji"},

	{"minji", "market_offer", "Folding bicycle"},
	{"minji", "desk_report", "question"},
}

// cannotSucceed lists the operations whose prefilled requests fail, grouped by what the requests
// lack. The test does not send these requests. It also skips each form that has an empty required
// field, such as an ID or a file.
var cannotSucceed = map[string][]string{
	"a code or token from an earlier step": {
		"auth_resetPassword", "auth_logInByCode", "auth_addIdentity", "auth_acceptInvitation",
		"auth_confirmSecondFactor", "auth_keepSession", "auth_token",
	},
	"an OAuth client or provider": {
		"auth_authorize", "auth_authorizeForm", "auth_consent", "auth_introspect",
		"auth_comeBack", "auth_receiveCallbackForm",
	},
	"the ID of a group, message or run": {"chat_addMember", "chat_read", "geo_run"},
	"one of two optional parameters":    {"auth_people"},
	"the URL of a receiver":             {"chat_addWebhook", "pay_addWebhook", "chat_subscribeBrowser"},
	"a service without sample data":     {"geo_demo", "search_demo"},
}

// lastRequests are the operations that remove data that other examples need, in an order in which
// they succeed.
var lastRequests = []struct{ user, operation string }{
	{"admin", "search_setRegions"},
	{"admin", "logs_dropTopic"},
	{"admin", "auth_disableUser"},
	{"admin", "auth_enableUser"},
	{"admin", "auth_removeUser"},
	{"sora", "auth_enrol"},
	{"sora", "auth_unenrol"},
	{"sora", "auth_changePassword"},
	{"minji", "logOut"},
	{"minji", "auth_logOut"},
	{"minji", "auth_endSessions"},
	{"minji", "auth_leave"},
}

// TestExamplesSucceed sends every request that /docs prefills to a gateway that has only its demo
// data. Unless firstRequests or lastRequests names a user, the test sends the request as minji, or
// as admin if minji lacks a scope.
func TestExamplesSucceed(t *testing.T) {
	t.Parallel()
	sys := startSystem(t, "DATA_DIR="+t.TempDir())
	requests := listPrefilled(newTab(t, newBrowser(t), "reader", sys.base+"/docs"))
	takeRequest := func(id string) prefilledRequest {
		i := slices.IndexFunc(requests, func(r prefilledRequest) bool { return r.ID == id })
		if i < 0 {
			t.Fatalf("%s has no prefilled request", id)
		}
		request := requests[i]
		requests = slices.Delete(requests, i, i+1)
		return request
	}
	for _, ids := range cannotSucceed {
		for _, id := range ids {
			takeRequest(id)
		}
	}
	var last []prefilledRequest
	for _, request := range lastRequests {
		last = append(last, takeRequest(request.operation))
	}

	tokens := map[string]string{}
	for user := range sys.passwords {
		tokens[user] = sys.getToken(t, user)
	}
	minji := sys.Client(t).Bearer(tokens["minji"])
	testwait.Eventually(t, "the purchase that ends the demo data", func() bool {
		return strings.Contains(minji.Get("/market/listings?bought").Body, "Tea set")
	})
	testwait.Eventually(t, "search's plan for geo's regions", func() bool {
		return strings.Contains(minji.Get("/search/shards").Body, `"version":2,"state":"active"`)
	})

	for _, request := range firstRequests {
		takeRequest(request.operation).send(t, tokens[request.user]).check(t, request.want)
	}
	for _, request := range requests {
		response := request.send(t, tokens["minji"])
		if response.StatusCode == http.StatusForbidden {
			response = request.send(t, tokens["admin"])
		}
		response.check(t, "")
	}
	sys.passwords["sora"] = "four lanterns by the river" // from auth_signUp
	for i, request := range last {
		request.send(t, sys.getToken(t, lastRequests[i].user)).check(t, "")
	}
}

// getToken returns the access token of a new session.
func (sys *fullSystem) getToken(t *testing.T, user string) string {
	t.Helper()
	login := map[string]string{"login": user, "password": sys.passwords[user]}
	reply := sys.Client(t).Post("/auth/login", login)
	return servetest.Decode[map[string]any](reply.Want(200))["access_token"].(string)
}

// A prefilledRequest is what a "Try it" form sends if the reader changes nothing.
type prefilledRequest struct {
	ID, Method, URL, Body string
	Headers               map[string]string
}

// listPrefilled submits every valid form of /docs. It intercepts the requests that the forms would
// send, and returns them.
func listPrefilled(p *tab) []prefilledRequest {
	p.waitFor("the overview", "$('overview')")
	return eval[[]prefilledRequest](p, `(() => {
		const requests = [];
		for (const operation of operations.filter(isListed)) {
			showResponse = ({ headers, ...request }) =>
				requests.push({ ...request, id: operation.id, headers: Object.fromEntries(headers) });
			const form = renderForm(operation).querySelector('form');
			if (form.checkValidity()) form.onsubmit(new Event('submit'));
		}
		return requests;
	})()`)
}

// An exampleResponse is the response to a prefilledRequest. Its field text is the body, or "" for a
// stream.
type exampleResponse struct {
	*http.Response
	request prefilledRequest
	text    string
}

// send sends the request with the given token, or without credentials if the token is empty. It
// does not follow redirects.
func (r prefilledRequest) send(t *testing.T, token string) exampleResponse {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), r.Method, r.URL, strings.NewReader(r.Body))
	testcheck.NoError(t, err)
	for name, value := range r.Headers {
		request.Header.Set(name, value)
	}
	if token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	response, err := http.DefaultTransport.RoundTrip(request)
	testcheck.NoError(t, err)
	defer response.Body.Close()
	var body []byte
	if !strings.HasPrefix(response.Header.Get("Content-Type"), "text/event-stream") {
		body, err = io.ReadAll(response.Body)
		testcheck.NoError(t, err)
	}
	return exampleResponse{Response: response, request: r, text: string(body)}
}

// check fails the test unless the request succeeded and the body contains want.
func (r exampleResponse) check(t *testing.T, want string) {
	t.Helper()
	location := r.Header.Get("Location") // a form reports its failure in a redirect
	if r.StatusCode >= 400 || strings.Contains(location, "refused=") || !strings.Contains(r.text, want) {
		t.Errorf("%+v: got %s %s %.300s, want a success that contains %q",
			r.request, r.Status, location, r.text, want)
	}
}

// TestWrongExamplesAreRejected checks that loadSpec, on which TestOpenAPISpecsAreValid relies,
// rejects an example that does not match its schema.
func TestWrongExamplesAreRejected(t *testing.T) {
	for _, mutant := range []struct{ service, right, wrong string }{
		{"chat", "kind: direct\n", "kind: secret\n"},
		{"geo", "example: 36.685\n", "example: 91\n"},
	} {
		spec, err := os.ReadFile("../../" + mutant.service + "/openapi.yaml")
		testcheck.NoError(t, err)
		_, err = loadSpec(bytes.ReplaceAll(spec, []byte(mutant.right), []byte(mutant.wrong)))
		if err == nil || !strings.Contains(err.Error(), "example") {
			t.Errorf("%s with %q: %v, want an invalid example", mutant.service, mutant.wrong, err)
		}
	}
}
