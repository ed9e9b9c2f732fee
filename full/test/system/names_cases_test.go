//go:build system

package system

// A namingCase tests one input that names a user. Its requests have the form "METHOD PATH BODY". An
// operator sends them, or the user if they start with "user ". They can have these placeholders:
//
//	$NAME      the name under test
//	$ID        the ID of the user who is being prepared or checked
//	$OTHER     the ID of the other one of the two users
//	$OPERATOR  the operator's ID
//	$THING     the ID of the thing that create has created, or of the target's verified address
type namingCase struct {
	input   string   // as listInputs returns it
	create  string   // sent first
	prepare []string // sent for both users
	request string
	check   string // sent for both users; if it is empty, the response to request is checked
	effect  string // is in that response if the request reached the user; "!" negates it

	rejectsBareLogin, rejectsAtLogin bool
}

const (
	oneWon       = `"amount":{"amount":"1","currency":"KRW"}`
	openWallet   = `POST /pay/accounts {"user":"$ID","currency":"KRW"}`
	createGroup  = `POST /chat/rooms {"kind":"group"}`
	addToGroup   = `POST /chat/rooms/$THING/members {"user":"$ID"}`
	sellLamp     = `POST /market/listings {"title":"lamp","price":1,"category":"other","lon":127.5552,"lat":36.6868}`
	getUser      = `GET /auth/users/$ID`
	testPassword = "a long walk by the river"
)

var namingCases = []namingCase{
	{input: "GET /auth/users/{user} user", request: "GET /auth/users/$NAME", effect: `"sub":"$ID"`},
	{input: "DELETE /auth/users/{user} user", request: "DELETE /auth/users/$NAME",
		check: getUser, effect: "user-unknown"},
	{input: "PUT /auth/users/{user}/disabled user", request: "PUT /auth/users/$NAME/disabled",
		check: getUser, effect: `"disabled":true`},
	{input: "DELETE /auth/users/{user}/disabled user", prepare: []string{"PUT /auth/users/$ID/disabled"},
		request: "DELETE /auth/users/$NAME/disabled", check: getUser, effect: `!"disabled":true`},
	{input: "PUT /auth/users/{user}/groups user", request: `PUT /auth/users/$NAME/groups {"groups":["staff"]}`,
		check: getUser, effect: "staff"},
	{input: "PUT /auth/users/{user}/email user", request: `PUT /auth/users/$NAME/email {"email":"new@example.com"}`,
		check: getUser, effect: "new@example.com"},
	{input: "POST /auth/users/{user}/reset-code user", request: "POST /auth/users/$NAME/reset-code {}",
		check: "GET /auth/events?user=$ID", effect: "reset"},
	{input: "GET /auth/users/{user}/identities user", prepare: []string{verifyAddress},
		request: "GET /auth/users/$NAME/identities", effect: "$ID@example.com"},
	{input: "DELETE /auth/users/{user}/identities/{identity} user", prepare: []string{verifyAddress},
		request: "DELETE /auth/users/$NAME/identities/$THING",
		check:   "GET /auth/users/$ID/identities", effect: "!$ID@example.com"},
	{input: "GET /auth/events user", prepare: []string{"user GET /auth/userinfo"},
		request: "GET /auth/events?user=$NAME", effect: `"user":"$ID"`},
	{input: "POST /auth/migrate (body)",
		request: `POST /auth/migrate {"token":"t-$OPERATOR","user":"$NAME","expires_at":"2200-01-01T00:00:00Z"}`,
		check:   exchangeLegacyToken, effect: `"user":"$ID"`},

	{input: "POST /chat/rooms members", request: `POST /chat/rooms {"kind":"group","members":["$NAME"]}`,
		check: "user GET /chat/rooms", effect: "group"},
	{input: "POST /chat/rooms/{room}/members user", create: createGroup,
		request: `POST /chat/rooms/$THING/members {"user":"$NAME"}`, check: "user GET /chat/rooms", effect: "group"},
	{input: "DELETE /chat/rooms/{room}/members/{user} user", create: createGroup, prepare: []string{addToGroup},
		request: "DELETE /chat/rooms/$THING/members/$NAME",
		check:   "user GET /chat/rooms/$THING/messages", effect: "not-a-member"},
	{input: "GET /chat/export user", request: "GET /chat/export?user=$NAME", effect: `"user":"$ID"`,
		rejectsBareLogin: true},
	{input: "DELETE /chat/users/{user}/messages user", create: createGroup,
		prepare: []string{addToGroup, `user POST /chat/rooms/$THING/messages {"text":"I am $ID"}`},
		request: "DELETE /chat/users/$NAME/messages", check: "GET /chat/rooms/$THING/messages", effect: "!I am $ID",
		rejectsBareLogin: true},
	{input: "PUT /chat/users/{user}/silence user", request: `PUT /chat/users/$NAME/silence {"days":1}`,
		check: "user " + createGroup, effect: "silenced"},
	{input: "DELETE /chat/users/{user}/silence user", prepare: []string{`PUT /chat/users/$ID/silence {"days":1}`},
		request: "DELETE /chat/users/$NAME/silence", check: "user " + createGroup, effect: "!silenced"},
	{input: "PUT /chat/blocks/{user} user", request: "PUT /chat/blocks/$NAME",
		check: "GET /chat/blocks", effect: `"$ID"`},
	{input: "DELETE /chat/blocks/{user} user", prepare: []string{"PUT /chat/blocks/$ID"},
		request: "DELETE /chat/blocks/$NAME", check: "GET /chat/blocks", effect: `!"$ID"`},
	{input: "GET /chat/users/{user}/blocks/{other} user", prepare: []string{"user PUT /chat/blocks/foe-$ID"},
		request: "GET /chat/users/$NAME/blocks/$OPERATOR",
		check:   "GET /chat/users/$NAME/blocks/foe-$ID", effect: `"blocked":true`},
	{input: "GET /chat/users/{user}/blocks/{other} other", prepare: []string{"user PUT /chat/blocks/$OTHER"},
		request: "GET /chat/users/$OPERATOR/blocks/$NAME",
		check:   "GET /chat/users/$OTHER/blocks/$NAME", effect: `"blocked":true`},

	{input: "POST /pay/accounts user", request: `POST /pay/accounts {"user":"$NAME","currency":"KRW"}`,
		check: "user GET /pay/accounts", effect: "KRW", rejectsBareLogin: true, rejectsAtLogin: true},
	{input: "GET /pay/accounts owner", prepare: []string{openWallet},
		request: "GET /pay/accounts?owner=$NAME", effect: "acct_$ID:"},
	{input: "GET /pay/users/{user} user", prepare: []string{openWallet},
		request: "GET /pay/users/$NAME", effect: "acct_$ID:"},
	{input: "POST /pay/transfers to_user", prepare: []string{openWallet},
		request: `POST /pay/transfers {"from":"bank","to_user":"$NAME",` + oneWon + `}`,
		check:   "user GET /pay/transfers", effect: "posted"},
	{input: "POST /pay/transfers recipient",
		request: `POST /pay/transfers {"from":"bank","recipient":"$NAME",` + oneWon + `}`,
		check:   "user GET /pay/transfers", effect: "claimable"},
	{input: "POST /pay/transfers:batch to_user", prepare: []string{openWallet},
		request: `POST /pay/transfers:batch {"items":[{"from":"bank","to_user":"$NAME",` + oneWon + `}]}`,
		check:   "user GET /pay/transfers", effect: "posted", rejectsBareLogin: true, rejectsAtLogin: true},
	{input: "POST /pay/transfers:batch recipient",
		request: `POST /pay/transfers:batch {"items":[{"from":"bank","recipient":"$NAME",` + oneWon + `}]}`,
		check:   "user GET /pay/transfers", effect: "claimable", rejectsBareLogin: true, rejectsAtLogin: true},

	{input: "GET /market/listings seller", prepare: []string{"user " + sellLamp},
		request: "GET /market/listings?seller=$NAME", effect: `"seller":"$ID"`},
	{input: "PUT /market/listings/{id}/reservation buyer", create: sellLamp,
		request: `PUT /market/listings/$THING/reservation {"buyer":"$NAME"}`, effect: `"buyer":"$ID"`},

	{input: "POST /desk/cases values", request: reportPerson("$NAME"), effect: `"person":"$ID"`,
		rejectsBareLogin: true},
	{input: "GET /desk/cases about", prepare: []string{reportPerson("$ID")},
		request: "GET /desk/cases?about=$NAME", effect: `"person":"$ID"`},
}

func reportPerson(name string) string {
	return `POST /desk/cases {"kind":"fraud","values":{"reason":"elsewhere","person":"` + name + `"}}`
}
