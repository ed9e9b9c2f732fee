package api

import (
	"fmt"
	"strings"
	"unicode"

	iso4217 "dongne/full/internal/currency"
)

// This file formats the cells of a statement with format=spreadsheet. CSV has no types, so a
// spreadsheet guesses them: it reads 00123 as 123, "May 5" as a date and =1+1 as a formula.

const (
	// maxExactDigits is the number of significant digits that a spreadsheet's numbers retain.
	maxExactDigits = 15

	// maxLiteralRunes limits a string literal in a formula. Excel allows 255 UTF-16 code units, and
	// a rune takes up to two.
	maxLiteralRunes = 127
)

// spreadsheetAmount converts an amount in minor units to a decimal number in the currency with the
// given code. For example, 1250 euro cents become 12.50. If the number has so many digits that a
// spreadsheet would round it, the cell contains it as text.
func spreadsheetAmount(minorUnits, code string) string {
	digits, negative := strings.CutPrefix(minorUnits, "-")
	number := digits
	if decimals := iso4217.Code(code).Decimals(); decimals > 0 {
		padded := strings.Repeat("0", max(0, decimals+1-len(digits))) + digits
		point := len(padded) - decimals
		number = padded[:point] + "." + padded[point:]
	}
	if negative {
		number = "-" + number
	}
	if len(digits) > maxExactDigits {
		return spreadsheetText(number)
	}
	return number
}

// spreadsheetText returns a formula whose value is exactly the text, such as ="00123". It returns
// an empty cell for empty text.
func spreadsheetText(text string) string {
	if text == "" {
		return ""
	}
	var terms []string
	var literal []rune
	endLiteral := func() {
		if len(literal) > 0 {
			terms = append(terms, `"`+string(literal)+`"`)
			literal = nil
		}
	}
	for _, r := range text {
		if isUnsafeInLiteral(r) {
			endLiteral()
			terms = append(terms, fmt.Sprintf("CHAR(%d)", r))
			continue
		}
		literal = append(literal, r)
		if len(literal) == maxLiteralRunes {
			endLiteral()
		}
	}
	endLiteral()
	return "=" + strings.Join(terms, "&")
}

// isUnsafeInLiteral reports whether a character could end a string literal in a formula, so that
// the text after it would be evaluated. A quote is unsafe because spreadsheets escape it in
// different ways. A backslash is unsafe because the spreadsheet Gnumeric uses it as an escape
// character. A semicolon, tab or line break starts a new cell if the file is imported with a
// separator other than the comma.
func isUnsafeInLiteral(r rune) bool {
	isASCIIControl := r <= unicode.MaxASCII && unicode.IsControl(r)
	return r == '"' || r == '\\' || r == ';' || isASCIIControl
}
