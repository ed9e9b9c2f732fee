package node

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"dongne/full/internal/currency"
	"dongne/full/internal/disk"
)

// currencyFile is the file in DATA_DIR that records CURRENCY.
const currencyFile = "currency"

// RecordCurrency stores the currency in a file in dir when CURRENCY is first set. It fails if the
// file already names another currency. Prices are stored as plain numbers, so a new currency would
// silently change their meaning.
func RecordCurrency(dir string, code currency.Code, logger *slog.Logger) error {
	path := filepath.Join(dir, currencyFile)
	data, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) && code != "" {
		return fmt.Errorf("CURRENCY: %w", err)
	}
	recorded := currency.Code(strings.TrimSpace(string(data)))
	if recorded == code {
		return nil
	}
	if recorded != "" {
		return fmt.Errorf("CURRENCY is %q, but the stored prices are in %s; set CURRENCY=%[2]s, "+
			"or delete %s and then load all listings again with their new prices",
			code, recorded, path)
	}

	if code.Decimals() > 0 {
		logger.Warn("CURRENCY is newly set, so stored prices now count minor units; "+
			"if any were stored in whole units, load those listings again", "currency", code)
	}
	err = disk.MkdirAll(dir, 0o700)
	if err == nil {
		err = disk.WriteFile(path, []byte(code+"\n"), disk.Options{})
	}
	if err != nil {
		return fmt.Errorf("record CURRENCY: %w", err)
	}
	return nil
}
