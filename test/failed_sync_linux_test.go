//go:build system

package test

import (
	"os"
	"strings"
	"testing"
)

// The disk is ext4 in a sparse file on a tmpfs. Once the tmpfs is full, a write to a new block
// succeeds, but its sync fails. A new mount then shows what is really on the disk.
func TestRecordSurvivesItsFailedSync(t *testing.T) {
	for name, paths := range map[string]string{
		"journal": "DATA_DIR=disk/data BACKUP=backup",
		"backup":  "DATA_DIR=data BACKUP=disk/backup",
	} {
		t.Run(name, func(t *testing.T) {
			if _, err := os.Stat("/dev/loop-control"); err != nil || os.Geteuid() != 0 {
				t.Skip("this test needs root, and loop devices")
			}
			p := newGateway(t, strings.Fields(paths)...)
			runIn(t, p, "mkdir below disk && mount -t tmpfs -o size=20m tmpfs below")
			shell := Process{Binary: "sh", Dir: p.Dir}
			defer shell.Run(t, "-c", "umount -l disk; umount -l below")
			// A lazy initialization would later free a part of the tmpfs.
			runIn(t, p, "mkfs.ext4 -q -b 4096 -E lazy_itable_init=0 below/image 16m")
			const mount = "mount -o loop,noinit_itable below/image disk"
			runIn(t, p, "fallocate -l 16m below/image && "+mount)

			p.Start(t)
			token := gatewayToken(p.Client(t), "anna")
			anna := func() Client { return p.Client(t).Bearer(token) }
			room := decode[struct{ ID string }](anna().Post("/chat/rooms", `{"kind":"group"}`))
			path, text := "/chat/rooms/"+room.ID+"/messages", strings.Repeat("x", 8000)
			post := func() *Reply {
				return anna().Post(path, map[string]string{"text": text}, "Idempotency-Key", "1")
			}
			p.End(t)

			// Only after a new mount does fstrim cover the blocks that ext4 had reserved.
			runIn(t, p, "umount disk && "+mount+" && fstrim disk")
			p.Start(t)
			runIn(t, p, "sync -f disk && ! head -c 21m /dev/zero >below/full")
			post()
			if code := p.Wait(t); code != 1 || !strings.Contains(p.Stderr(), "sync disk/") {
				t.Fatalf("the gateway exited with %d and %q, want a failed sync", code, p.Stderr())
			}
			runIn(t, p, "rm below/full")
			p.Start(t)
			post().Want(201).WantHeader("Idempotency-Replayed", "true")
			p.End(t)

			runIn(t, p, "umount disk && "+mount)
			p.Start(t) // It compares the journals with the backup.
			anna().Get(path).WantText(text)
			p.End(t)
		})
	}
}
