package main

import (
	"fmt"
	"math"

	iso4217 "dongne/full/internal/currency"
	"dongne/full/internal/units"
)

// All prices are in this currency's minor unit, such as cents. The page gets these values too.
const currency, currencySymbol = "KRW", "₩"

var currencyDecimals = iso4217.Code(currency).Decimals()

// formatMoney formats an amount that is not negative, as in ₩12,500 or €12.50.
func formatMoney(amount int64) string {
	scale := int64(math.Pow10(currencyDecimals))
	text := currencySymbol + units.Grouped(amount/scale)
	if currencyDecimals > 0 {
		text += fmt.Sprintf(".%0*d", currencyDecimals, amount%scale)
	}
	return text
}
