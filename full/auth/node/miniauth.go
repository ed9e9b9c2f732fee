package node

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"os"
	"slices"
	"strings"

	"dongne/full/auth/password"
	"dongne/full/auth/realm"
)

// Miniauth is the small auth in the root module. The variable MINIAUTH_JOURNAL names its journal.

// miniauthBanMark starts the salt of a user whom miniauth has banned.
const miniauthBanMark = "banned:"

// ReadMiniauth returns the latest password hash of each login in miniauth's journal, or nil if path
// is empty. A banned user's hash has the prefix miniauthBanMark. ReadMiniauth fails if the journal
// is damaged or has no users.
func ReadMiniauth(path string) (map[string]string, error) {
	if path == "" {
		return nil, nil
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	hashes := map[string]string{}
	lines := bufio.NewScanner(file)
	for number := 1; lines.Scan(); number++ {
		if err := readMiniauthLine(lines.Text(), hashes); err != nil {
			return nil, fmt.Errorf("line %d: %w", number, err)
		}
	}
	if lines.Err() == nil && len(hashes) == 0 {
		return nil, errors.New("has no users; use the file journal in the small auth's DATA_DIR")
	}
	return hashes, lines.Err()
}

func readMiniauthLine(line string, hashes map[string]string) error {
	line = strings.Trim(line, " \t\uFEFF") // The operator may have removed users with an editor.
	if line == "" {
		return nil
	}
	checksum, data, _ := strings.Cut(line, " ")
	if checksum != fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(data))) {
		return errors.New("wrong checksum; remove only entire lines, " +
			"and if the small auth crashed, start and stop it first")
	}
	var record struct {
		User *struct {
			Login, Salt string
			Rounds      int
			Hash        []byte
		}
	}
	err := json.Unmarshal([]byte(data), &record)
	u := record.User
	if err != nil || u == nil {
		return err
	}
	login, _ := realm.NormalizeLogin(u.Login)
	if login != u.Login || realm.ValidUser(login) != nil || strings.HasPrefix(login, "dongne-") {
		return fmt.Errorf("%q cannot be a user ID, because it is invalid or starts with dongne-; "+
			"remove its lines from a copy of the file", u.Login)
	}
	salt, isBanned := strings.CutPrefix(u.Salt, miniauthBanMark)
	hashes[login], err = password.FromMiniauth(u.Rounds, salt, u.Hash)
	if isBanned {
		hashes[login] = miniauthBanMark + hashes[login]
	}
	return err
}

// importMiniauth creates miniauth's users, with their logins as IDs, and disables the banned ones.
// It creates none if one of those IDs might belong to someone else.
//
// It needs files, because its checks assume that no other process creates users meanwhile.
func (n *Node) importMiniauth(ctx context.Context) error {
	hashes := n.config.MiniauthHashes
	if hashes == nil {
		return nil
	}
	if n.store.Shared() {
		return errors.New("needs STORE=file; import into files, unset it, and use the command move")
	}
	// Hashes change once auth serves requests, so a setting records that this import is complete.
	setting := settingFor("miniauth", fmt.Sprint(hashes)) // fmt sorts the keys
	complete, err := n.store.ReadSetting(ctx, setting)
	if err != nil || complete != "" {
		return err
	}
	var users []realm.SeedUser
	var banned []string
	for _, id := range slices.Sorted(maps.Keys(hashes)) {
		hash, isBanned := strings.CutPrefix(hashes[id], miniauthBanMark)
		if isBanned {
			banned = append(banned, id)
		}
		existing := n.User(id)
		if existing.Password == hash {
			continue // from an interrupted import
		}
		formerClient, err := n.store.ReadSetting(ctx, settingFor("client", id))
		if err != nil {
			return err
		}
		var taken bool
		n.Read(func(s *realm.State) {
			taken = !s.IsLoginAvailable(id) || s.Retired(id) || n.findClient(s, id).App.ID != ""
		})
		if taken || existing.ID != "" || formerClient != "" {
			return fmt.Errorf("%q is or was a user or a client here; import into an empty DATA_DIR", id)
		}
		users = append(users, realm.SeedUser{User: id, Login: id, Password: hash})
	}
	for chunk := range slices.Chunk(users, realm.MaxRows) {
		result, err := n.Do(ctx, &realm.Seed{Users: chunk, By: "start"})
		if err != nil {
			return err
		}
		if result.Refused > 0 {
			return fmt.Errorf("auth cannot hold more than %d users", realm.MaxUsers)
		}
	}
	for _, id := range banned {
		if _, err := n.Do(ctx, &realm.SetDisabled{User: id, Disabled: true, By: "start"}); err != nil {
			return err
		}
	}
	n.config.Logger.Info("imported users from the small auth", "users", len(users))
	return n.store.Record(ctx, setting, "complete")
}
