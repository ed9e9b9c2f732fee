package backup

import (
	"context"
	"crypto/hpke"
	"encoding/base64"
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"

	"dongne/full/internal/terminal"
)

// The text form of a key is one of these prefixes, followed by 32 bytes in base64url.
const (
	publicPrefix  = "dongne-backup-to-"
	privatePrefix = "dongne-backup-private-"
)

var keyEncoding = base64.RawURLEncoding

// generateKey implements backup-key. It writes a private key to a new file and prints the public
// key.
func generateKey(_ context.Context, c *terminal.Command, args []string) error {
	args, err := c.Parse(flag.NewFlagSet("backup-key", flag.ContinueOnError), args)
	if err != nil {
		return err
	}
	if len(args) != 1 {
		return errors.New("backup-key needs exactly one argument: the file for the new private key")
	}
	key, err := kem().GenerateKey()
	if err != nil {
		return err
	}
	secret, err := key.Bytes()
	if err != nil {
		return err
	}
	file, err := os.OpenFile(args[0], os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(file, privatePrefix+keyEncoding.EncodeToString(secret))
	if err := errors.Join(err, file.Sync(), file.Close()); err != nil {
		return err
	}
	fmt.Fprintln(c.Stdout, publicPrefix+keyEncoding.EncodeToString(key.PublicKey().Bytes()))
	return nil
}

// parsePublicKey parses a key that generateKey printed.
func parsePublicKey(text string) (hpke.PublicKey, error) {
	rest, ok := strings.CutPrefix(text, publicPrefix)
	raw, err := keyEncoding.DecodeString(rest)
	if !ok || err != nil {
		return nil, fmt.Errorf("-to: invalid public key; use the key that backup-key printed, "+
			"which starts with %s", publicPrefix)
	}
	key, err := kem().NewPublicKey(raw)
	if err != nil {
		return nil, fmt.Errorf("-to: %w", err)
	}
	return key, nil
}

// readPrivateKey reads a file that generateKey wrote. Its errors never contain the file's content.
func readPrivateKey(file string) (hpke.PrivateKey, error) {
	if file == "" {
		return nil, errors.New("the backup is encrypted; pass the file with its private key as -key FILE")
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("-key: %w", err)
	}
	rest, ok := strings.CutPrefix(strings.TrimSpace(string(text)), privatePrefix)
	raw, err := keyEncoding.DecodeString(rest)
	key, keyErr := kem().NewPrivateKey(raw)
	if !ok || err != nil || keyErr != nil {
		return nil, fmt.Errorf("-key: %s does not contain a private key from backup-key", file)
	}
	return key, nil
}
