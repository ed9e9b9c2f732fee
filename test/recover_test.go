//go:build system

package test

import (
	"strings"
	"testing"
)

const adviceToRestore = ".*so restore it.*last intact moment: 2"

// TestShopRecovery recovers each shop twice, first with bash and then with zsh.
func TestShopRecovery(t *testing.T) {
	for name, loseAndRecover := range map[string]func(*deployedShop){
		"zeroed sector": func(s *deployedShop) {
			s.zeroSector(liveLedger, 512)
			s.wantNoStart("pay/journal is damaged" + adviceToRestore)
			s.restore(liveBackup)
		},
		"lost end": func(s *deployedShop) {
			s.run("truncate -s -200 " + liveLedger)
			s.wantNoStart("pay/journal lacks records" + adviceToRestore)
			s.restore(liveBackup)
		},
		"missing journal": func(s *deployedShop) {
			s.run("rm data/live/auth/journal")
			s.wantNoStart("auth/journal is missing" + adviceToRestore)
			s.restore(liveBackup)
		},
		"lost disk": func(s *deployedShop) {
			s.sendCopy()
			name := s.copyName()
			s.run("rm -r data disk && mkdir data disk")
			s.gateway.Start(s.t) // A new, empty shop must not overwrite the copy.
			s.gateway.End(s.t)
			s.sendCopy()
			s.run("rm -r data")
			s.restoreCopy(name)
			s.beginNewBackup()
		},
		"lost server": func(s *deployedShop) {
			s.sendCopy()
			name := s.copyName()
			s.run("rm -r data disk && mkdir disk")
			s.restoreCopy(name)
			s.gateway.Start(s.t)
			s.sendCopy()
			s.run("cmp disk/shop remote/" + s.copyName())
		},
		"lost backup": func(s *deployedShop) {
			s.run("rm " + liveBackup)
			s.wantNoStart("missing or empty")
			s.beginNewBackup()
		},
		"lost users, and a new backup": func(s *deployedShop) {
			s.sendCopy()
			name := s.copyName()
			s.run(": >data/live/auth/journal\n" + s.block("mv /mnt/backup"))
			s.wantNoStart("auth/journal has no intact first record")
			s.run("rm data/live/auth/journal")
			s.wantNoStart("no data of this program")
			s.run("rm -r data/live")
			s.restoreCopy(name)
			s.gateway.Start(s.t)
		},
		"damaged backup": func(s *deployedShop) {
			s.zeroSector(liveBackup, 2048)
			s.wantNoStart("the journals are complete, so begin a new one")
			s.beginNewBackup()
		},
		"damaged logs": func(s *deployedShop) {
			s.zeroSector(strings.TrimSpace(s.run("ls data/live/logs/*.journal")), 0)
			if got := s.gateway.Run(s.t, "-shop"); !strings.Contains(got.Stderr, "service logs stopped") {
				s.t.Fatalf("the start = %+v, want the error of the table's row for logs", got)
			}
			s.run("mv data/live/logs data/logs-$(date +%s)")
			s.gateway.Start(s.t)
		},
		"copy of the directory": func(s *deployedShop) {
			s.run(s.block("cp -RpL data/live"))
			s.run("rm -r data/live && cp -Rp data/copy-* data/live && rm -r data/copy-*")
			s.wantNoStart("belongs to another DATA_DIR") // A trial on the copy would get this too.
			s.beginNewBackup()
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := deployShop(t)
			for _, s.shell = range []string{"bash", "zsh"} {
				s.sendCopy()
				s.trade()
				s.gateway.End(t)
				loseAndRecover(s)
				s.check()
			}
		})
	}
}

// The owner has moved the data to a larger disk, and pay's to a third one.
func TestShopCopyFollowsLinks(t *testing.T) {
	t.Parallel()
	s := deployShop(t)
	s.trade()
	s.gateway.End(t)
	s.run(`mv data/live larger && ln -s "$PWD/larger" data/live`)
	s.run(`mv larger/pay third && ln -s "$PWD/third" larger/pay`)
	s.run(s.block("cp -RpL data/live"))
	s.run("test -f data/live/backup-id && test ! -e data/copy-*/backup-id")
	s.run(`test -f data/live/auth/signing-key && test -z "$(find data/copy-* -name '*-key')"`)
	s.run("cmp data/copy-*/pay/journal third/journal && test ! data/copy-*/pay/journal -ef third/journal")
	s.gateway.Start(t)
	s.check()
}

// The backup is stale, but has the damaged lines, so the page's repair loses nothing.
func TestShopLinesArePutBackFromAStaleBackup(t *testing.T) {
	t.Parallel()
	s := deployShop(t)
	s.trade()
	s.gateway.End(t)
	live := s.gateway.Env
	s.run("cp disk/shop elsewhere")
	s.gateway.Env = append(live, "BACKUP=elsewhere")
	s.gateway.Start(t)
	s.trade()
	s.gateway.End(t)
	s.gateway.Env = live

	s.zeroSector(liveLedger, 512)
	s.wantNoStart(`pay/journal is damaged in line 2\.\nA restore would lose.* \d+ in data/live/pay/journal`)
	s.sendCopy()
	dir := s.drill()
	damaged := strings.SplitAfter(s.read(liveLedger), "\n")
	copied := strings.SplitAfter(s.read(dir+"/pay/journal"), "\n")
	next := 1
	for copied[next] != damaged[2] {
		next++
	}
	repaired := strings.Join(append(copied[:next], damaged[2:]...), "")
	if len(repaired) != len(s.read(liveLedger)) {
		t.Fatal("the repaired journal has another length, so the page would reject it")
	}
	s.write(liveLedger, repaired)
	s.gateway.Start(t)
	s.check()

	s.gateway.End(t)
	s.restore(liveBackup)
	s.check()
}

// The zeros cover the end of a stale backup and a later sign-up, and an intact line follows them.
// The start would accept the repaired journal, so the page's rule must not depend on that line.
func TestShopGapInTheMiddleIsNotPutBack(t *testing.T) {
	t.Parallel()
	const users = "data/live/auth/journal"
	s := deployShop(t)
	s.trade()
	s.gateway.End(t)
	backedUp, live := s.read(users), s.gateway.Env
	s.run("cp disk/shop elsewhere")
	s.gateway.Env = append(live, "BACKUP=elsewhere")
	s.gateway.Start(t)
	s.as("dee")
	gapEnd := len(s.read(users))
	s.as("admin")
	s.gateway.End(t)
	s.gateway.Env = live
	damaged := []byte(s.read(users))
	clear(damaged[len(backedUp)-50 : gapEnd-1])
	s.write(users, string(damaged))
	s.wantNoStart("A restore would lose")

	s.sendCopy()
	dir := s.drill()
	repaired := s.read(dir+"/auth/journal") + string(damaged[gapEnd:])
	const rule = "**After you put back lines, the file must be exactly as long as the damaged one.**"
	if len(repaired) == len(damaged) || !strings.Contains(readSource(t, "docs/backup.md"), rule) {
		t.Fatal("the page would keep a journal that lacks a user")
	}
	s.restore(liveBackup)
	s.check()
}

// A backup that is behind has the start of the damage, but not its end. Only the length shows that.
func TestShopLostEndIsNotPutBack(t *testing.T) {
	t.Parallel()
	s := deployShop(t)
	s.trade()
	s.gateway.End(t)
	backedUp, live := s.read(liveLedger), s.gateway.Env
	s.run("cp disk/shop elsewhere")
	s.gateway.Env = append(live, "BACKUP=elsewhere")
	s.gateway.Start(t)
	s.trade()
	s.gateway.End(t)
	s.gateway.Env = live
	damaged := []byte(s.read(liveLedger))
	clear(damaged[len(backedUp)-50:])
	s.write(liveLedger, string(damaged))
	s.wantNoStart("A restore would lose")

	s.sendCopy()
	if dir := s.drill(); len(s.read(dir+"/pay/journal")) == len(damaged) {
		t.Fatal("the repaired journal has the damaged one's length, so the page would keep it")
	}
	s.restore(liveBackup)
	s.round = 1
	s.check()
	s.as("seller2").Get("/shop/sales").WantText(`"items":[]`)
}

// A copy without its ID gets two errors if the backup is newer. The table then says to restore.
func TestShopOldCopyDoesNotHideANewerBackup(t *testing.T) {
	t.Parallel()
	s := deployShop(t)
	s.gateway.End(t)
	s.run(s.block("cp -RpL data/live"))
	s.gateway.Start(t)
	s.trade()
	s.gateway.End(t)
	s.run("rm -r data/live && mv data/copy-* data/live")
	s.wantNoStart("another DATA_DIR" + adviceToRestore)
	s.restore(liveBackup)
	s.check()
}

// For each part that rsync cannot read, it sends zeros.
func TestShopReadErrorKeepsTheCopy(t *testing.T) {
	t.Parallel()
	s := deployShop(t)
	s.gateway.End(t)
	s.sendCopy()
	before := s.read("remote/" + s.copyName())
	s.gateway.Start(t)
	s.gateway.End(t)
	s.write("cron", strings.Replace(s.block("--append-verify"), "$(date -I)", "today", 1))
	got := s.try("strace -f -o trace -P $PWD/" + liveBackup +
		" -e inject=read,pread64,copy_file_range,splice:error=EIO sh cron")
	if !strings.Contains(s.read("trace"), "INJECTED") || s.read("remote/"+s.copyName()) != before {
		t.Errorf("the crontab's line = %+v, want a read error and an unchanged copy", got)
	}
}

// This rsync takes so long that cron starts the line again.
func TestShopSendsOneCopyAtATime(t *testing.T) {
	t.Parallel()
	s := deployShop(t)
	s.write("cron", s.block("--append-verify"))
	s.write("bin/rsync", "#!/bin/sh\necho \"$@\" >>transfers\nif mkdir next-minute; then sh cron; fi\n")
	for want := 1; want <= 2; want++ {
		s.try("chmod +x bin/rsync; PATH=$PWD/bin:$PATH sh cron")
		got := s.read("transfers")
		if strings.Count(got, "\n") != want || !strings.Contains(got, "--timeout=") {
			t.Errorf("the transfers are %q, want %d with a timeout", got, want)
		}
	}
}

func TestShopDrill(t *testing.T) {
	t.Parallel()
	s := deployShop(t)
	s.trade()
	eventually(t, "the copy of the running shop has the payout", func() bool {
		s.sendCopy()
		dir := s.drill()
		return s.read(dir+"/pay/journal") == s.read(liveLedger)
	})
	s.gateway.End(t)
	s.sendCopy()
	dir := s.drill()
	live := s.gateway.Env
	s.gateway.Env = append(live, "DATA_DIR="+dir)
	s.wantNoStart("belongs to another DATA_DIR")
	s.gateway.Env = append(s.gateway.Env, "BACKUP=")
	s.gateway.Start(t)
	s.check()
	s.gateway.End(t)

	if got := s.gateway.Run(t, "-restore", ""); got.Code != 1 {
		t.Errorf("-restore without a file = %+v, want a failure", got)
	}
}

// rsync succeeds without a transfer if the copy is longer than the backup.
func TestShopCopyIsNeverSilentlyStale(t *testing.T) {
	t.Parallel()
	s := deployShop(t)
	s.trade()
	s.gateway.End(t)
	s.sendCopy()
	s.sendCopy() // An unchanged backup is current too.
	name, whole := s.copyName(), s.read(liveBackup)

	s.run("touch -d '-2 hours' disk/shop.sent && truncate -s 1000 " + liveBackup)
	if got := s.try(s.block("--append-verify")); got.Code == 0 || s.read("remote/"+name) != whole {
		t.Errorf("for a shortened backup, the line = %+v, want a failure and an unchanged copy", got)
	}
	s.gateway.Start(t)
	s.gateway.Client(t).Get("/health").WantText(`"degraded"`, `"backup_copy":"stale"`)
	s.gateway.End(t)

	s.beginNewBackup() // It has fewer moments, so it is shorter too.
	s.sendCopy()
	s.run("cmp disk/shop remote/" + s.copyName())
	s.gateway.Client(t).Get("/health").WantText(`"ok"`)
	if s.read("remote/"+name) != whole {
		t.Error("the new backup has replaced the old one's copy")
	}
}
