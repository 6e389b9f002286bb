package rank

import "math"

// rate estimates how often a watched key returns in a turnover.
type rate struct {
	watching int32
	returns  float32
	exposure float32 // turnovers for which keys were watched
}

func (r *rate) value() float32 { return r.returns / (r.exposure + 1) }

// exceeds asks for one standard deviation more than that rate would give.
func (r *rate) exceeds(rate float32) bool {
	expected := float64(rate * r.exposure)
	return float64(r.returns) > expected+math.Sqrt(expected)
}

func (r *rate) end(returned bool) {
	r.watching--
	if returned {
		r.returns++
	}
}

// age ends an epoch. A large group forgets within a few, and a small one keeps enough to go by.
func (r *rate) age() {
	const enough, kept = 30, 5.0 / 6
	r.exposure += float32(r.watching) / epochs

	if r.exposure > enough {
		left := max(enough/r.exposure, kept)
		r.returns = max(r.returns*left, 1e-6) // processors are slow with numbers next to zero
		r.exposure *= left
	}
}

// earlyRate is a rate in the first soonEpochs of each watch.
type earlyRate struct {
	rate
	begun [soonEpochs]int32 // the parts of watching, by epoch
}

func (r *earlyRate) begin(epoch uint8) {
	r.watching++
	r.begun[epoch%soonEpochs]++
}

func (r *earlyRate) end(begun uint8, returned bool) {
	r.rate.end(returned)
	r.begun[begun%soonEpochs]--
}

func (r *earlyRate) age(epoch uint8) {
	r.rate.age()

	oldest := &r.begun[(epoch+1)%soonEpochs]
	r.watching -= *oldest
	*oldest = 0
}

// flow has the bytes of about one turnover.
type flow struct {
	all   float32
	bytes [families]float32
}

// age ends an epoch.
func (f *flow) age() {
	f.all = faded(f.all)
	fade(f.bytes[:])
}

func fade(sums []float32) {
	for i, bytes := range sums {
		sums[i] = faded(bytes)
	}
}

// faded returns what is left of a sum of bytes after an epoch.
func faded(bytes float32) float32 {
	if bytes < 1 {
		return 0
	}

	return bytes * (1 - 1.0/epochs)
}
