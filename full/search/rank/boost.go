package rank

// Age and price adjust a score by a percentage of its text score, so they decide only between
// listings that match about equally well.
const (
	newBonusPercent           = 4 // in a listing's first week; falls by 1 each week
	placeholderPenaltyPercent = 20
	weekMillis                = 7 * 24 * 60 * 60 * 1000
)

// Total returns a listing's fixed-point score (see Unit), given its text score, its creation time
// in Unix milliseconds, and its price.
func (r *Scorer) Total(textScore, created, price int64) int64 {
	if r.now == 0 {
		return textScore
	}
	return textScore + r.ageBonus(textScore, created) - r.pricePenalty(textScore, price)
}

// MinTextScore returns a lower bound for the text score of a listing whose Total is at least total.
func (r *Scorer) MinTextScore(total int64) int64 {
	if r.now == 0 || total <= 0 {
		return total
	}
	return total / (100 + newBonusPercent) * 100
}

func (r *Scorer) ageBonus(textScore, created int64) int64 {
	weeks := max(r.now-created, 0) / weekMillis
	return textScore * max(newBonusPercent-weeks, 0) / 100
}

func (r *Scorer) pricePenalty(textScore, price int64) int64 {
	if r.ignorePrice || !isPlaceholder(price) {
		return 0
	}
	return textScore * placeholderPenaltyPercent / 100
}

// isPlaceholder reports whether a price in won was probably entered only because the form requires
// a price. These prices are placeholders:
//
//   - 1 and 11
//   - three or more equal digits, such as 999999
//   - three or more digits that count up from 1, such as 1234
//
// A free item costs 0, which is not a placeholder.
func isPlaceholder(price int64) bool {
	last := price % 10
	if price <= 0 || last == 0 { // most prices are round
		return false
	}
	digits, same, rising := int64(1), true, true
	for rest := price / 10; rest > 0; rest /= 10 {
		same = same && rest%10 == last
		rising = rising && rest%10 == last-digits
		digits++
	}
	repeatsDigit := same && (last == 1 || digits > 2)
	countsUpFromOne := rising && last == digits && digits > 2
	return repeatsDigit || countsUpFromOne
}
