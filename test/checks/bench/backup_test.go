//go:build linux

package bench

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"dongne/test/checks/internal/product"
)

// BenchmarkShopBackup times a start that writes the backup, one that checks it, and a restore.
func BenchmarkShopBackup(b *testing.B) {
	programs := product.ProgramDir(b)
	users := signUpUsers(b, programs)
	addTransfers(b, programs, &users)
	file := filepath.Join(b.TempDir(), "backup")

	rounds := map[string][]float64{}
	timeStart := func(name string) {
		began := time.Now()
		gateway := startGateway(b, programs, users.dir, "BACKUP="+file, "-shop")
		dial(b.Context(), gateway.addr).get("/health", "")
		rounds[name] = append(rounds[name], time.Since(began).Seconds())
		gateway.stop()
	}
	for range scaled(7, 1) {
		os.Remove(file)
		os.Remove(filepath.Join(users.dir, "backup-id")) // Otherwise the shop misses the file.
		timeStart("s/start-first-backup")
		timeStart("s/start-with-backup")

		restore := exec.Command(filepath.Join(programs, "dongne"), "-restore", file)
		restore.Env = []string{"DATA_DIR=" + b.TempDir()}
		began := time.Now()
		must(restore.Output())
		rounds["s/restore"] = append(rounds["s/restore"], time.Since(began).Seconds())
	}
	b.ReportMetric(float64(must(os.Stat(file)).Size())/1e6, "MB")

	for name, values := range rounds {
		b.Logf("%s: %.4g", name, values)
		b.ReportMetric(median(values), name)
	}
}

// addTransfers deposits varied amounts into all users' wallets.
func addTransfers(b *testing.B, programs string, users *userData) {
	s := &system{server: startGateway(b, programs, users.dir, "-shop"), userData: *users}
	conn := dial(b.Context(), s.addr)
	for user := range shopUsers() {
		conn.send(204, "POST /shop/wallet", s.token(conn, user), "")
	}
	s.stop()
	s.server = startGateway(b, programs, users.dir) // The shop's logs would dominate each start.
	defer s.stop()
	conn = dial(b.Context(), s.addr)
	const deposit = `{"from":"shop-cash","to":"acct_user%d:KRW","amount":{"amount":"%d","currency":"KRW"}}`
	for n := range scaled(100_000, 200) {
		header := s.token(conn, 0) + fmt.Sprintf("Idempotency-Key: receipt-%d\r\n", n)
		conn.sendJSON(201, "POST /pay/transfers", header, deposit, n%shopUsers(), 1+n)
	}
	users.refreshTokens = s.refreshTokens
}
