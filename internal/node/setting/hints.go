package setting

// The values of refresh-hints.
const (
	HintsAuto = "auto"
	HintsAll  = "all"
	HintsOff  = "off"
)
