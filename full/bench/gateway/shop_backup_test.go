package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"dongne/full/bench/load"
	"dongne/full/bench/report"
)

const backupTransfers = 100_000

// BenchmarkShopBackup times a start that writes the backup, one that checks it, and a restore.
// Run it with: go test -run none -bench ShopBackup -benchtime 1x -timeout 30m ./gateway
func BenchmarkShopBackup(b *testing.B) {
	programs := buildSmall(b)
	users := signUpUsers(b, programs)
	addTransfers(b, programs, &users)
	file := filepath.Join(b.TempDir(), "backup")

	rounds := map[string][]float64{}
	timeStart := func(name string) {
		began := time.Now()
		server := serveSmall(b, programs, users.dir, "BACKUP="+file, "-shop")
		must(must(load.DialHTTP(b.Context(), server.Addr)).Expect(200, "GET", "/health", "", nil))
		rounds[name] = append(rounds[name], time.Since(began).Seconds())
		server.Stop()
	}
	for range 7 {
		os.Remove(file)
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
		slices.Sort(values)
		b.Logf("%s: %.4g", name, values)
		b.ReportMetric(report.Median(values), name)
	}
}

// addTransfers deposits varied amounts into all users' wallets.
func addTransfers(b *testing.B, programs string, users *userData) {
	s := &smallSystem{Server: serveSmall(b, programs, users.dir, "-shop"), userData: *users}
	conn := must(load.DialHTTP(b.Context(), s.Addr))
	for user := range shopUsers {
		must(conn.Expect(204, "POST", "/shop/wallet", s.token(conn, user), nil))
	}
	s.Stop()
	s.Server = serveSmall(b, programs, users.dir) // The shop's logs would dominate each start.
	defer s.Stop()
	conn = must(load.DialHTTP(b.Context(), s.Addr))
	const deposit = `{"from":"shop-cash","to":"acct_user%d:KRW","amount":{"amount":"%d","currency":"KRW"}}`
	for n := range backupTransfers {
		header := s.token(conn, 0) + fmt.Sprintf("Idempotency-Key: receipt-%d\r\n", n)
		sendJSON(conn, 201, "POST /pay/transfers", header, deposit, n%shopUsers, 1+n)
	}
	users.refreshTokens = s.refreshTokens
}
