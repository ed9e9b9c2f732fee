package ledger

import (
	"cmp"
	"encoding/base32"
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"strconv"
	"strings"
)

// ID identifies a record. The time comes first in the text form, so IDs sort chronologically.
type ID struct {
	Time   int64 // log time in Unix milliseconds
	Shard  uint16
	Record uint32 // the record's number in its shard
}

// Prefixes of the text form of IDs.
const (
	transferPrefix = "tr_"
	accountPrefix  = "acct_"
	systemPrefix   = "@"
)

var idEncoding = base32.HexEncoding.WithPadding(base32.NoPadding)

// String returns the ID as 20 characters, without a prefix.
func (id ID) String() string {
	var b [12]byte
	binary.BigEndian.PutUint64(b[:8], uint64(id.Time)<<16|uint64(id.Shard))
	binary.BigEndian.PutUint32(b[8:], id.Record)
	return strings.ToLower(idEncoding.EncodeToString(b[:]))
}

// parseID parses the output of [ID.String]. It returns false for any other text.
func parseID(text string) (ID, bool) {
	if len(text) != 20 || strings.ToLower(text) != text {
		return ID{}, false
	}
	var b [12]byte
	n, err := idEncoding.Decode(b[:], []byte(strings.ToUpper(text)))
	if err != nil || n != len(b) {
		return ID{}, false
	}
	high := binary.BigEndian.Uint64(b[:8])
	id := ID{Time: int64(high >> 16), Shard: uint16(high), Record: binary.BigEndian.Uint32(b[8:])}
	return id, id.String() == text && id.Record > 0
}

// Transfer returns the ID as a transfer ID, with the prefix "tr_".
func (id ID) Transfer() string { return transferPrefix + id.String() }

// Compare orders IDs by time, then shard, then record number. It returns -1, 0 or 1.
func (id ID) Compare(other ID) int {
	return cmp.Or(
		cmp.Compare(id.Time, other.Time),
		cmp.Compare(id.Shard, other.Shard),
		cmp.Compare(id.Record, other.Record),
	)
}

// ParseTransfer parses the output of [ID.Transfer]. It returns false for any other text.
func ParseTransfer(text string) (ID, bool) {
	rest, ok := strings.CutPrefix(text, transferPrefix)
	if !ok {
		return ID{}, false
	}
	return parseID(rest)
}

// ShardOf returns which of n shards stores an account. The ID of a system account contains the
// shard number, and so does an ID that the ledger generated. Any other ID is hashed.
func ShardOf(account string, n int) int {
	if rest, ok := strings.CutPrefix(account, accountPrefix); ok {
		if id, ok := parseID(rest); ok {
			return int(id.Shard) % n
		}
	}
	if _, shard, ok := parseSystemAccount(account); ok {
		return shard % n
	}
	h := fnv.New64a()
	h.Write([]byte(account)) // never fails
	x := h.Sum64()
	// Mix the bits, because FNV gives similar hashes for short IDs that differ in only one
	// character.
	x = (x ^ x>>33) * 0xff51afd7ed558ccd
	return int((x ^ x>>33) % uint64(n))
}

// Roles of system accounts. A system account contains funds that have left one account and have not
// reached the next one. Each shard has at most one per role and currency.
const (
	roleTransit = "transit" // funds moving between shards
	roleClaims  = "claims"  // funds waiting for a recipient to claim them
)

// systemAccountID returns the ID of a system account, such as "@transit.KRW.0".
func systemAccountID(role string, c Currency, shard int) string {
	return systemPrefix + role + "." + c.String() + "." + strconv.Itoa(shard)
}

// parseSystemAccount parses the output of systemAccountID. It returns false for any other ID.
func parseSystemAccount(account string) (role string, shard int, ok bool) {
	rest, ok := strings.CutPrefix(account, systemPrefix)
	if !ok {
		return "", 0, false
	}
	parts := strings.Split(rest, ".")
	if len(parts) != 3 {
		return "", 0, false
	}
	shard, err := strconv.Atoi(parts[2])
	return parts[0], shard, err == nil && shard >= 0 && strconv.Itoa(shard) == parts[2]
}

func isSystemAccount(account string) bool {
	_, _, ok := parseSystemAccount(account)
	return ok
}

// ValidateAccountID returns an error if a client is not allowed to choose id as an account ID. A
// valid ID has 1 to 64 characters from A-Z, a-z, 0-9, '.', '_', ':' and '-'. It must not consist
// only of dots, and must not start with "acct_". The error text is meant to follow a field name, as
// in "id must not start with ...".
func ValidateAccountID(id string) error {
	if strings.HasPrefix(id, accountPrefix) {
		return fmt.Errorf("must not start with %q, which is reserved for generated IDs", accountPrefix)
	}
	if id != "" && strings.Trim(id, ".") == "" {
		return fmt.Errorf("must not be %q, because an ID of only dots is not safe in a URL path", id)
	}
	for _, c := range id {
		isAlphanumeric := 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9'
		if !isAlphanumeric && !strings.ContainsRune("._:-", c) {
			return fmt.Errorf("contains %q; use only A-Z, a-z, 0-9, '.', '_', ':' and '-'", c)
		}
	}
	if len(id) == 0 || len(id) > MaxCustomIDBytes {
		return fmt.Errorf("has %d characters; use 1 to %d", len(id), MaxCustomIDBytes)
	}
	return nil
}

// UserAccount returns the ID of a user's wallet, such as "acct_minji:KRW". A wallet is the account
// that payers find by username, and a user has at most one per currency. Clients cannot choose such
// an ID for another account, and only the user or a privileged caller can open the wallet.
func UserAccount(user string, c Currency) string { return accountPrefix + user + ":" + c.String() }

// parseUserAccount parses the output of [UserAccount]. It returns false for any other ID.
func parseUserAccount(account string) (user string, c Currency, ok bool) {
	rest, hasPrefix := strings.CutPrefix(account, accountPrefix)
	user, code, hasColon := strings.Cut(rest, ":") // usernames never contain a colon
	if !hasPrefix || !hasColon || user == "" {
		return "", Currency{}, false
	}
	c, err := ParseCurrency(code)
	return user, c, err == nil
}
