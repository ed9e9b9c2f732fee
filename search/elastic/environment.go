package elastic

// MaxPatience is the highest multiplier for timeouts.
const MaxPatience = 10

// ReadAddress returns the value of ENGINE, or "" to select the built-in engine. Under the
// gateway, search shares its environment with photos, so it ignores photos' values for ENGINE.
func ReadAddress(getenv func(string) string) string {
	switch address := getenv("ENGINE"); address {
	case "auto", "go", "vips":
		return ""
	default:
		return address
	}
}
