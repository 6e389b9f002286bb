package setting

// The values of refresh-hints.
const (
	HintsAuto = "auto"
	HintsOff  = "off"
)
