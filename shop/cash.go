// This file finds the account from which deposits come, and keeps play money from becoming real.

package shop

import (
	"context"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"strings"

	"dongne/internal/journal"
)

// CheckDemo fails unless the ledger is empty or a demo's, because any other can have real money. Call
// it before the services start, or the demo's settings could replace a real shop's administrator.
func CheckDemo(dataDir string) error {
	path := filepath.Join(dataDir, "pay", "journal")
	hasPlayMoney := false
	end, err := journal.Read(path, math.MaxInt64, func(record map[string]any) {
		account, _ := record["account"].(map[string]any)
		id, _ := account["id"].(string)
		hasPlayMoney = hasPlayMoney || (account["kind"] == "asset" && strings.HasPrefix(id, "play-money"))
	})
	if hasPlayMoney || end == 0 { // Pay reports any damage before the first record.
		return nil
	}
	return errors.Join(err, fmt.Errorf("the ledger in %s is not a demo's, and play money must not "+
		"become real; choose another DATA_DIR", dataDir))
}

// openCash returns the asset account from which deposits come. Its name shows whether the ledger's
// money is real, so openCash fails if the ledger has the other one.
func (s *shop) openCash(ctx context.Context, isDemo bool) (id string, err error) {
	own, other, otherFlag := "shop-cash", "play-money", "-demo"
	if isDemo {
		own, other, otherFlag = other, own, "-shop"
	}
	id, hasOwn, err := s.findAsset(ctx, own, false)
	if err != nil {
		return "", err
	}
	// Once this mode has its account, the other mode cannot start. Users could lengthen every later
	// start by taking the other mode's names, so only the first start checks them all.
	_, hasOther, err := s.findAsset(ctx, other, hasOwn)
	if hasOther {
		return "", fmt.Errorf("%s has used %s, and play money must not become real; "+
			"choose another DATA_DIR", otherFlag, s.gateway.DataDir)
	}
	if err != nil || hasOwn {
		return id, err
	}
	body := fmt.Sprintf(`{"id":%q,"currency":%q,"kind":"asset"}`, id, currency)
	return id, s.callAs(ctx, s.admin, "pay", "POST /accounts", own, body, nil)
}

// findAsset returns the first ID of NAME, NAME-2 and so on that no user has taken, or checks only
// NAME. Users cannot open asset accounts, and no account is ever deleted, so an asset is always
// found again.
func (s *shop) findAsset(
	ctx context.Context, name string, onlyFirst bool,
) (id string, exists bool, err error) {
	id = name
	for n := 2; ; n++ {
		var account struct{ Kind string }
		err := s.callAs(ctx, s.admin, "pay", "GET /accounts/"+id, "", "", &account)
		if hasCode(err, "account-unknown") {
			return id, false, nil
		}
		if err != nil || account.Kind == "asset" || onlyFirst {
			return id, account.Kind == "asset", err
		}
		id = fmt.Sprintf("%s-%d", name, n)
	}
}
