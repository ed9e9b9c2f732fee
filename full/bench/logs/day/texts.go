package day

// A service has a name and the message templates that it logs.
type service struct {
	name  string
	texts [3][]string // indexed by kind.textsIndex
}

// A kind is a log level with its frequency, its HTTP statuses and the index of its message
// templates.
type kind struct {
	level      string
	perMille   int
	status     []int
	textsIndex int
}

// The indexes of service.texts.
const (
	normalTexts = iota
	warningTexts
	errorTexts
)

// kinds lists all kinds. The error kind must be last.
var kinds = []kind{
	{level: "info", perMille: 915, textsIndex: normalTexts,
		status: []int{200, 200, 200, 200, 200, 201, 204, 304}},
	{level: "debug", perMille: 40, textsIndex: normalTexts, status: []int{200}},
	{level: "warn", perMille: 30, textsIndex: warningTexts, status: []int{400, 404, 404, 409, 429}},
	{level: "error", perMille: 15, textsIndex: errorTexts, status: []int{500, 502, 503, 504}},
}

// The services and their message templates. In a template, # and @ are replaced by random numbers,
// and * by a random phrase (see Day.appendText).
var (
	gateway = &service{"gateway", [3][]string{
		{"page served: *", "page from cache: *", "answer of # bytes: *"},
		{"retry @ after a slow answer", "client went away early"},
		{"upstream timeout, no attempt left", "upstream sent an invalid header after # bytes"},
	}}
	auth = &service{"auth", [3][]string{
		{"token verified: *", "token verified: *", "session # refreshed by device *"},
		{"token expired # seconds ago", "login denied: wrong password, attempt @"},
		{"key set could not be read: timeout after # ms"},
	}}
	listings = &service{"listings", [3][]string{
		{"listing # shown: *", "listing # changed: *", "listing created: * (# won)", "photo @ resized: *"},
		{"listing # has no photo: *", "price of listing # changed @ times today"},
		{"photo # of a listing could not be stored", "listing # could not be read: timeout"},
	}}
	search = &service{"search", [3][]string{
		{`query \"*\" found # listings`, `query \"*\" found # listings in @ shards`, "suggestions for *"},
		{`query \"*\" found nothing`, "shard @ answered late"},
		{"shard @ does not answer", `query \"*\" ended at its deadline`},
	}}
	chat = &service{"chat", [3][]string{
		{"message delivered to @ members: *", "room # opened: *", "message read: *", "stream # resumed"},
		{"message # sent again", "stream # closed by its reader"},
		{"message # could not be stored", "room # lost its leader"},
	}}
	pay = &service{"pay", [3][]string{
		{"payment # captured: *", "payment # authorised for listing #: *", "transfer # settled: *",
			"balance read"},
		{"payment # declined by the bank, code @", "payment # sent again, answered as before"},
		{"payment # failed: bank timeout after # ms", "payment # failed: ledger is read-only",
			"transfer # failed: timeout"},
	}}
)

// refusedTexts are the templates that contain "connection refused". No other template contains
// "connection" or "refused".
var refusedTexts = []string{"dial tcp 10.0.@.@:5432: connection refused", "Connection refused by replica @"}

// A route is an endpoint that a request can call.
type route struct {
	service      *service
	method, path string
}

// routes are picked with equal probability, so a route that is listed twice is twice as frequent.
var routes = []route{
	{listings, "GET", "/listings/#"}, {listings, "GET", "/listings/#"},
	{listings, "GET", "/listings/#/photos"},
	{listings, "GET", "/regions/@/listings"}, {listings, "POST", "/listings"},
	{listings, "PUT", "/listings/#"},
	{search, "GET", "/search"}, {search, "GET", "/search"}, {search, "GET", "/search/suggestions"},
	{chat, "GET", "/rooms/#/messages"}, {chat, "POST", "/rooms/#/messages"},
	{chat, "PUT", "/rooms/#/read"}, {chat, "GET", "/rooms"},
	{pay, "POST", "/transfers"}, {pay, "GET", "/accounts/#"},
}

var regions = []string{"성수동", "망원동", "연남동", "서교동", "합정동", "상수동", "역삼동", "논현동", "삼성동", "대치동", "잠실동", "방이동",
	"자양동", "화양동", "구의동", "이태원동", "한남동", "보광동", "혜화동", "명륜동", "정릉동", "길음동", "수유동", "상계동", "목동", "신정동"}

var apps = []string{
	"android 26.8.1", "android 26.8.1", "android 26.7.0", "android 25.49.2", "ios 26.8.0",
	"ios 26.8.0", "ios 26.6.1", "web",
}
