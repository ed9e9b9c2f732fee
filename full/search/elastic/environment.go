package elastic

// MaxPatience is the highest multiplier for timeouts.
const MaxPatience = 10

// ReadAddress returns the value of ENGINE, or "" to select the built-in engine. The photos service
// also has a setting called ENGINE, and the gateway starts both services with the same environment.
// ReadAddress therefore ignores the values that are meant for photos.
func ReadAddress(getenv func(string) string) string {
	switch address := getenv("ENGINE"); address {
	case "auto", "go", "vips":
		return ""
	default:
		return address
	}
}
