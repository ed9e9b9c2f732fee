package text

// Stem returns the part of a folded word that a Pattern looks for. It removes a particle such as
// 를, which is hardly ever the end of a noun. Bare removes the ambiguous particles.
func Stem(word string) string { return string(stem([]byte(word))) }
