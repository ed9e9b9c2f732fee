//go:build linux

package bench

import (
	"bufio"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"dongne/test/checks/internal/product"
)

// A year has 3,000 users, of whom 1,000 visit each day and refresh their tokens six times.
const (
	yearUsers       = 3000
	messagesPerRoom = 20
	messagesPerItem = 10 // 30,000 listings
	itemsPerSale    = 3
)

func yearRefreshes() int { return scaled(365*6000, 6000) }
func yearMessages() int  { return scaled(300_000, 900) }

// BenchmarkShopYear measures a start of the shop on a generated year of data, which needs 1.2 GB of
// disk.
func BenchmarkShopYear(b *testing.B) {
	builds := map[string]string{"shop": product.ProgramDir(b)}
	if old := os.Getenv("DONGNE_OLD_PROGRAMS"); old != "" {
		builds["old"] = old
	}
	results := map[string][]float64{}
	for name, programs := range builds {
		dir := b.TempDir()
		dataDir, backup := filepath.Join(dir, "data"), filepath.Join(dir, "backup")
		writeYear(dataDir, backup)
		for round := range 4 {
			began := time.Now()
			gateway := startGateway(b, programs, dataDir, "BACKUP="+backup, "-shop")
			conn := dial(b.Context(), gateway.addr)
			conn.get("/health", "")
			add := func(unit string, value float64) {
				results[name+unit] = append(results[name+unit], value)
			}
			if round == 0 { // This start also indexes the logs.
				add("-first-CPU-s", gateway.cpuSeconds())
			} else {
				add("-s", time.Since(began).Seconds())
				add("-CPU-s", gateway.cpuSeconds())
				add("-MB", gateway.megabytes("Rss"))
			}
			if round == 3 {
				readRooms(conn)
				add("-MB-in-use", gateway.megabytes("Rss"))
			}
			gateway.stop()
		}
		must(0, os.RemoveAll(dir))
	}
	for unit, values := range results {
		b.ReportMetric(median(values), unit)
	}
}

// readRooms sends enough requests that chat's heap reaches the size at which Go collects it.
func readRooms(conn *client) {
	session := conn.sendJSON(200, "POST /auth/login", "", `{"login":"user0","password":%q}`, product.Password)
	header := bearerHeader(session)
	for range scaled(30_000, 100) {
		conn.get("/chat/rooms", header)
	}
}

// A year writes the journals, the logs and the backup in their stored formats.
type year struct {
	dataDir string
	now     time.Time
	files   map[string]*bufio.Writer // by path
	closers []*os.File

	backup       *bufio.Writer
	journalBytes int
	counts       map[string]int // of records, by directory
	logName      string
	logBytes     int
}

func (y *year) file(path string) *bufio.Writer {
	if y.files[path] == nil {
		must(0, os.MkdirAll(filepath.Dir(path), 0o700))
		file := must(os.Create(path))
		y.files[path] = bufio.NewWriter(file)
		y.closers = append(y.closers, file)
	}
	return y.files[path]
}

func writeLine(out *bufio.Writer, text string) (bytes int) {
	return must(fmt.Fprintf(out, "%08x %s\n", crc32.ChecksumIEEE([]byte(text)), text))
}

func (y *year) store(name, format string, args ...any) {
	record := fmt.Sprintf(format, args...)
	y.journalBytes += writeLine(y.file(y.dataDir+"/"+name+"/journal"), record)
	writeLine(y.backup, name+"/journal "+record)
	y.counts[name]++
}

func (y *year) stamp() string { return y.now.Format(time.RFC3339Nano) }

func (y *year) audit(user, path string) {
	if y.logName == "" || y.logBytes >= 1<<20 {
		y.logName, y.logBytes = fmt.Sprintf("%s/logs/%015d.journal", y.dataDir, y.counts["logs"]), 0
	}
	const record = `[{"id":"%d","time":%q,"line":{"time":%[2]q,"level":"INFO","msg":"write","user":%q,` +
		`"address":"192.0.2.1","status":201,"method":"POST","path":%q}}]`
	y.logBytes += writeLine(y.file(y.logName), fmt.Sprintf(record, y.counts["logs"], y.stamp(), user, path))
	y.counts["logs"]++
}

func yearUser(n int) string { return fmt.Sprint("user", 1+n%yearUsers) }

func yearKey() string { return fmt.Sprintf("%016x-%016x-key", rand.Uint64(), rand.Uint64()) }

// chat stores a room or a message, and returns its ID.
func (y *year) chat(kind, fields string) (id string) {
	number := y.counts["chat"] + 1
	clock := y.now.UnixMicro() + int64(number)
	id = fmt.Sprintf("%014x-n1-YEARYEARYEAR", clock)
	y.store("chat", `[{"origin":"n1-YEARYEARYEAR","number":%d,"clock":%d,%q:{"id":%q,%s},"key":%q}]`,
		number, clock, kind, id, fields, yearKey())
	return id
}

func (y *year) pay(user, outcome string, args ...any) {
	y.store("pay", `{"slot":%d,"id":{"user":%q,"key":%q},"fingerprint":"%064d",%s}`,
		y.counts["pay"], user, yearKey(), 0, fmt.Sprintf(outcome, args...))
}

func (y *year) sell(listing, seller, buyer string) {
	const sale = `{"Listing":%q,"Seller":%q,"Buyer":%q,"Price":1000,"Key":%q,"State":%q,` +
		`"Title":"bike","Time":%q}`
	key := yearKey()
	y.store("shop", sale, listing, seller, buyer, key, "open", y.stamp())
	y.pay(buyer, `"transfer":{"id":"tr_%d","legs":[`+
		`{"account":"acct_%s:KRW","amount":{"amount":"-1000","currency":"KRW"}},`+
		`{"account":"acct_%s:KRW","amount":{"amount":"1000","currency":"KRW"}}],"created_at":%q}`,
		y.counts["pay"], buyer, seller, y.stamp())
	y.store("search", `{"id":%q}`, listing)
	y.store("shop", sale, listing, seller, buyer, key, "sold", y.stamp())
	y.audit(buyer, "/shop/purchases")
}

// trade stores the nth message, and the room, the listing and the sale that are due with it.
func (y *year) trade(n int, room *string) {
	buyer, seller := yearUser(n/messagesPerRoom), yearUser(n/messagesPerRoom+7)
	if n%messagesPerRoom == 0 {
		const fields = `"kind":"group","name":%q,"owner":%q,"members":[%[2]q,%q]`
		*room = y.chat("room", fmt.Sprintf(fields, shopText(n, 4), buyer, seller))
		y.audit(buyer, "/chat/rooms")
	}
	const fields = `"room":%q,"from":%q,"text":%q,"at":%q`
	y.chat("message", fmt.Sprintf(fields, *room, buyer, shopText(n, 6), y.stamp()))
	y.audit(buyer, "/chat/rooms/"+*room+"/messages")
	if n%messagesPerItem != 0 {
		return
	}
	key := yearKey()
	y.store("search", `{"id":%q,"document":{"id":%[1]q,"title":%q,"region":"home","price":1000}}`,
		seller+":"+key, shopText(n, 4))
	y.audit(seller, "/shop/listings/"+key)
	if n%(messagesPerItem*itemsPerSale) == 0 {
		y.sell(seller+":"+key, seller, buyer)
	}
}

func writeYear(dataDir, backup string) {
	y := &year{dataDir: dataDir, files: map[string]*bufio.Writer{}, counts: map[string]int{}}
	y.backup = y.file(backup)
	writeLine(y.backup, "dongne-journals 1 YEAR")
	y.file(dataDir + "/backup-id").WriteString("YEAR")
	for n := range yearUsers {
		y.store("auth", `{"User":{"Login":%q,"Salt":"salt","Rounds":1,"Hash":"AAAA"}}`, yearUser(n))
		y.pay("user0", `"account":{"id":"acct_%s:KRW","currency":"KRW","kind":"liability",`+
			`"owner":%[1]q,"posted":{"amount":"0","currency":"KRW"}}`, yearUser(n))
	}

	const length = 365 * 24 * time.Hour
	y.now = time.Now().UTC().Add(-length - time.Hour)
	var room string
	messages := 0
	for n := range yearRefreshes() {
		y.now = y.now.Add(length / time.Duration(yearRefreshes()))
		y.store("auth", `{"Session":{"User":%q,"ID":"%026d","Generation":%d,"Expires":%q}}`,
			yearUser(n), n%yearUsers, n/yearUsers+1, y.now.AddDate(0, 0, 30).Format(time.RFC3339Nano))
		if messages*yearRefreshes() < n*yearMessages() {
			y.trade(messages, &room)
			messages++
		}
		writeLine(y.backup, fmt.Sprint("moment ", y.now.Format(time.RFC3339), " ", y.journalBytes))
	}
	for _, file := range y.closers {
		must(0, y.files[file.Name()].Flush())
		must(0, file.Close())
	}
}
