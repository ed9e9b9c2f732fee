// Package currency lists the currencies of ISO 4217 and their minor units, such as cents. The pay
// and search services store an amount as an integer number of minor units, so 1250 is 12.50 EUR,
// 1,250 KRW or 1.250 KWD.
package currency

import (
	"fmt"
	"strings"
)

// Code is an ISO 4217 code, such as KRW. The empty code is an unspecified currency without decimals.
type Code string

// codes lists the ISO 4217 codes of February 2026, except those for funds, units of account, metals
// and testing. A withdrawn code, such as ANG or BGN, stays because stored accounts may use it.
const codes = "" +
	"AED AFN ALL AMD ANG AOA ARS AUD AWG AZN BAM BBD BDT BGN BHD BIF BMD BND BOB BRL " +
	"BSD BTN BWP BYN BZD CAD CDF CHF CLP CNY COP CRC CUP CVE CZK DJF DKK DOP DZD EGP " +
	"ERN ETB EUR FJD FKP GBP GEL GHS GIP GMD GNF GTQ GYD HKD HNL HTG HUF IDR ILS INR " +
	"IQD IRR ISK JMD JOD JPY KES KGS KHR KMF KPW KRW KWD KYD KZT LAK LBP LKR LRD LSL " +
	"LYD MAD MDL MGA MKD MMK MNT MOP MRU MUR MVR MWK MXN MYR MZN NAD NGN NIO NOK NPR " +
	"NZD OMR PAB PEN PGK PHP PKR PLN PYG QAR RON RSD RUB RWF SAR SBD SCR SDG SEK SGD " +
	"SHP SLE SOS SRD SSP STN SVC SYP SZL THB TJS TMT TND TOP TRY TTD TWD TZS UAH UGX " +
	"USD UYU UZS VED VES VND VUV WST XAF XCD XCG XOF XPF YER ZAR ZMW ZWG"

// These are the currencies whose amounts do not have two decimals.
const (
	ZeroDecimalCodes  = "BIF CLP DJF GNF ISK JPY KMF KRW PYG RWF UGX VND VUV XAF XOF XPF"
	ThreeDecimalCodes = "BHD IQD JOD KWD LYD OMR TND"
)

// Parse parses an upper-case currency code. It returns an error if the code is unknown.
func Parse(code string) (Code, error) {
	if len(code) != 3 || strings.ContainsRune(code, ' ') || !strings.Contains(codes, code) {
		return "", fmt.Errorf("%q is not an ISO 4217 currency code, such as KRW", code)
	}
	return Code(code), nil
}

// All returns all currencies in alphabetical order.
func All() []Code {
	var all []Code
	for code := range strings.FieldsSeq(codes) {
		all = append(all, Code(code))
	}
	return all
}

// Decimals returns the number of digits after the decimal point in the currency's amounts.
func (c Code) Decimals() int {
	switch {
	case c == "" || strings.Contains(ZeroDecimalCodes, string(c)):
		return 0
	case strings.Contains(ThreeDecimalCodes, string(c)):
		return 3
	}
	return 2
}
