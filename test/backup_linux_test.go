//go:build system

package test

// These tests give the shop's backup concurrent writers, full and hanging disks, and kills.

import (
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
)

// withFastBackup returns a gateway that updates its backup each millisecond, so that many of its
// moments are in the middle of a sale.
func withFastBackup(t *testing.T) string {
	m := newOwnedModule(t)
	m.edit("internal/backup/backup.go", sourceEdit{"= time.Second", "= time.Millisecond"})
	m.run("go build -o bin/ ./...", 0, "")
	return filepath.Join(m.dir, "bin", "dongne")
}

func TestShopStartsFromEveryPrefixOfItsBackup(t *testing.T) {
	t.Parallel()
	const buyers, listings = 3, 60
	s := deployShop(t)
	admin := s.as("admin")
	for n := range listings {
		admin.Put(fmt.Sprint("/search/documents/anna:", n), shopBike).Want(200)
	}
	s.as("anna").Post("/shop/wallet", nil).Want(204)
	var clients []Client
	for n := range buyers {
		c := s.as(fmt.Sprint("buyer", n))
		c.Post("/shop/wallet", nil).Want(204)
		transferKRW(admin, fmt.Sprint(n), "shop-cash", fmt.Sprintf("acct_buyer%d:KRW", n), 100_000).Want(201)
		clients = append(clients, c)
	}
	s.gateway.End(t)
	start, normal := len(s.read(liveBackup)), s.gateway.Binary

	s.gateway.Binary = withFastBackup(t)
	s.gateway.Start(t)
	var sales sync.WaitGroup
	for i, c := range clients {
		c.URL = s.gateway.URL()
		order := rand.New(rand.NewPCG(1, uint64(i))).Perm(listings)
		sales.Go(func() {
			for _, n := range order {
				buyBike(c, fmt.Sprint("anna:", n))
			}
		})
	}
	sales.Wait()
	s.gateway.End(t)
	whole := s.read(liveBackup)
	wantCausalMoments(t, whole)

	s.gateway.Binary = normal
	for seed := range uint64(12) {
		size := start + rand.New(rand.NewPCG(seed, 0)).IntN(len(whole)-start)
		s.write("prefix", whole[:size])
		s.restore("prefix")
		sold := 0
		for n := range buyers {
			c := s.as(fmt.Sprint("buyer", n))
			own := decode[struct{ Items []struct{ Listing string } }](c.Get("/shop/sales")).Items
			for _, sale := range own {
				c.Get("/search/documents/" + sale.Listing).Want(404)
			}
			c.Get(fmt.Sprintf("/pay/accounts/acct_buyer%d:KRW", n)).
				WantText(fmt.Sprintf(`"%d"`, 100_000-1000*len(own)))
			sold += len(own)
		}
		admin = s.as("admin")
		admin.Get("/pay/accounts/acct_anna:KRW").WantText(fmt.Sprintf(`"%d"`, 1000*sold))
		left := strings.Count(admin.Get("/search/search?q=bike&limit=100").Want(200).Body, `"anna:`)
		if left+sold != listings {
			t.Errorf("seed %d: %d items are sold and %d are listed, want %d in all", seed, sold, left, listings)
		}
		s.gateway.End(t)
	}
}

// wantCausalMoments checks that no moment has a step of a sale without the step before it.
func wantCausalMoments(t *testing.T, backup string) {
	steps := []*regexp.Regexp{
		regexp.MustCompile(` shop/journal .*"State":"open"`),
		regexp.MustCompile(` pay/journal .*"user":"buyer.*"transfer"`),
		regexp.MustCompile(` search/journal \{"id":"[^"]*"\}`),
		regexp.MustCompile(` shop/journal .*"State":"sold"`),
	}
	var counts [4]int
	for line := range strings.Lines(backup) {
		for i, step := range steps {
			if step.MatchString(line) {
				counts[i]++
			}
		}
		isCausal := counts[0] >= counts[1] && counts[1] >= counts[2] && counts[2] >= counts[3]
		if strings.Contains(line, " moment ") && !isCausal {
			t.Fatalf("at %s, the steps of the sales have the counts %v", line, counts)
		}
	}
	if counts[3] == 0 {
		t.Error("the backup has no sale")
	}
}

func mountSmallDisk(t *testing.T, dir string) {
	must(t, os.MkdirAll(dir, 0o700))
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=256k"); err != nil {
		t.Skipf("mounting a small tmpfs: %v (run the test as root)", err)
	}
	t.Cleanup(func() { syscall.Unmount(dir, syscall.MNT_DETACH) })
}

func TestShopStopsWhileItsBackupsDiskIsFull(t *testing.T) {
	t.Parallel()
	s := deployShop(t)
	s.gateway.End(t)
	mountSmallDisk(t, filepath.Join(s.gateway.Dir, "disk"))
	s.beginNewBackup()
	s.trade()
	admin := s.as("admin") // On a full disk, the shop may stop before a login.
	s.try("cat /dev/zero >disk/filler")
	long := `{"title":"bike","region":"r","body":"` + strings.Repeat("a ", 4000) + `"}`
	admin.Try("PUT", "/search/documents/long", long)
	if code := s.gateway.Wait(t); code != 1 || !strings.Contains(s.gateway.Stderr(), "cannot update BACKUP") {
		t.Fatalf("the shop exited with %d and %q, want 1 and the backup's error", code, s.gateway.Stderr())
	}
	for range 2 {
		if got := s.gateway.Run(t, "-shop"); got.Code != 1 || strings.Contains(got.Stdout, `"listening"`) {
			t.Errorf("a restart = %+v, want a failure before it serves", got)
		}
	}
	s.run("rm disk/filler")
	s.gateway.Start(t)
	s.gateway.End(t)
	s.restore(liveBackup)
	s.check()
}

// A signal is no failure, but a backup that lacks the last second is one.
func TestShopFailsIfItsLastUpdateFails(t *testing.T) {
	t.Parallel()
	s := deployShop(t)
	must(t, os.Remove(filepath.Join(s.gateway.Dir, liveBackup)))
	syscall.Kill(s.gateway.Pid(), syscall.SIGTERM) // It may have stopped already.
	if code := s.gateway.Wait(t); code != 1 {
		t.Errorf("the exit code is %d, want 1", code)
	}
}

func TestInterruptedShopRestore(t *testing.T) {
	t.Parallel()
	s := deployShop(t)
	s.trade()
	s.gateway.End(t)
	s.gateway.Env = append(s.gateway.Env, "BACKUP=")
	const restore = "bin/app/dongne -restore " + liveBackup
	s.run("mv data/live data/old")
	for _, name := range []string{"auth", "pay", "search", "shop"} {
		for _, fault := range []string{"error=ENOSPC", "signal=KILL"} {
			path := filepath.Join(s.gateway.Dir, "data/live", name, "journal")
			const trace = "DATA_DIR=data/live strace -f -o /dev/null -P %s -e inject=write:%s "
			if got := s.try(fmt.Sprintf(trace, path, fault) + restore); got.Code == 0 {
				t.Fatalf("a restore with %s at %s = %+v, want a failure", fault, name, got)
			}
			s.wantNoStart("run -restore again")
		}
	}
	s.run("DATA_DIR=data/live " + restore)
	s.gateway.Start(t)
	s.check()
}

// After a power failure, only what was synced is certain to be on the disk.
func TestShopBackupSyncsInOrder(t *testing.T) {
	t.Parallel()
	s := deployShop(t)
	s.gateway.End(t)
	s.run(s.block("mv /mnt/backup"))
	gateway := s.gateway.Binary
	s.gateway.Env = append(s.gateway.Env, "PATH="+os.Getenv("PATH"))
	s.gateway.Binary = "strace"
	s.gateway.Args = append(strings.Fields("-f -b execve -y -o trace -e trace=write,fsync"), gateway, "-shop")
	s.gateway.Start(t)
	s.gateway.Client(t).Get("/health").Want(200)
	s.gateway.Kill()

	var got []string
	call := regexp.MustCompile(`(write|fsync)\(\d+<\S*/(auth/journal|disk/shop)>(, "\w|\)| <unf)`)
	for _, match := range call.FindAllStringSubmatch(s.read("trace"), -1) {
		got = append(got, match[1]+" "+match[2])
	}
	const want = "write disk/shop, fsync disk/shop, " + // the first line
		"fsync disk/shop, " + // its end, written again
		"fsync auth/journal, write disk/shop, fsync disk/shop, " + // the records
		"write disk/shop, fsync disk/shop" // the moment
	if strings.Join(got, ", ") != want {
		t.Errorf("the gateway's calls are %q, want %s", got, want)
	}
}

func TestFirstShopBackupNeedsLittleMemory(t *testing.T) {
	t.Parallel()
	const journalKB = 96 << 10
	p := newGateway(t, "DATA_DIR=data", "BACKUP=backup")
	runIn(t, p, "mkdir -p data/auth && touch data/auth/journal") // It marks the gateway's directory.
	record := `"` + strings.Repeat("a", 1012) + `"`
	line := fmt.Sprintf("%08x %s\n", crc32.ChecksumIEEE([]byte(record)), record)
	dir := filepath.Join(p.Dir, "data", "large")
	must(t, os.MkdirAll(dir, 0o700))
	journal := strings.Repeat(line, journalKB)
	must(t, os.WriteFile(filepath.Join(dir, "journal"), []byte(journal), 0o600))
	for range 2 { // The second start compares the two files.
		p.Start(t)
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.Pid()))
		must(t, err)
		peakKB, _ := strconv.Atoi(string(regexp.MustCompile(`VmHWM:\s*(\d+)`).FindSubmatch(status)[1]))
		if peakKB > journalKB*2/3 {
			t.Errorf("the gateway used %d kB for a journal of %d kB", peakKB, journalKB)
		}
		p.End(t)
	}
}

// A read lease makes a writer's open wait, for 45 seconds by default; see "Leases" in fcntl(2).
func TestShopStopsWhileItsBackupHangs(t *testing.T) {
	t.Parallel()
	m := newOwnedModule(t)
	m.edit("internal/backup/backup.go", sourceEdit{"= 30 * time.Second", "= 5 * time.Second"})
	m.run("go build -o bin/ ./...", 0, "")
	s := deployShop(t)
	s.trade()
	s.gateway.End(t)
	normal := s.gateway.Binary
	s.gateway.Binary = filepath.Join(m.dir, "bin", "dongne")
	s.gateway.Start(t)

	file, err := os.Open(filepath.Join(s.gateway.Dir, liveBackup))
	must(t, err)
	defer file.Close()
	_, _, errno := syscall.Syscall(syscall.SYS_FCNTL, file.Fd(), syscall.F_SETLEASE, syscall.F_RDLCK)
	if errno != 0 {
		t.Fatalf("cannot lease the backup: %v", errno)
	}
	s.as("anna") // The backup needs this sign-up.
	eventually(t, "the shop has closed its port", func() bool {
		_, err := s.gateway.Client(t).Try("GET", "/health", nil)
		return err != nil
	})
	file.Close()
	if code := s.gateway.Wait(t); code != 1 || !strings.Contains(s.gateway.Stderr(), "has hung") {
		t.Errorf("the shop exited with %d and %q, want 1 and the cause", code, s.gateway.Stderr())
	}
	s.gateway.Binary = normal
	s.restore(liveBackup)
	s.check()
}
