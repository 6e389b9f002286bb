package rank

import "math/bits"

// Which copies are hot is a question of rank: the hottest stay as long as they fill HotPercent of the
// share. A survey of some segments finds the bar, which is the grade at which they end.
//
// The smallest copies rank with the hottest, as long as all of their size take next to nothing. Among
// large rows or pages, those are the logins and locks: seldom read, and missed the most.

const (
	// HotPercent leaves the rest of the share to new copies. Of the default share, that is as many
	// bytes as a small queue of 10 % has, so a new copy lives about as long as a new entry.
	HotPercent = 70
	// tinyPart is the part of the share, as a divisor, that copies may take for being small.
	tinyPart = 16
	// sizeClasses rise with each doubling of a value's size, from 64 bytes on.
	sizeClasses = 16
	// grades is the number of grades, and the grade of a copy that nobody has read.
	grades = 64
	// GradeStep is one grade in a Bar, which can divide a grade.
	GradeStep = 256
)

// Bar divides hot copies from cold ones. The zero value admits none.
type Bar uint32

// Admits reports whether a copy beats the bar by more than a margin.
func (b Bar) Admits(h Heat, margin int) bool { return h.Grade()*GradeStep+margin < int(b) }

// Histogram has the bytes of copies.
type Histogram struct {
	all     float64
	bySize  [sizeClasses]float64
	byGrade [grades + 1][sizeClasses]float32
}

// Add counts bytes for copies whose values have a size.
func (h *Histogram) Add(size int, heat Heat, bytes float64) {
	class := min(bits.Len(uint(size)/64), sizeClasses-1)
	h.all += bytes
	h.bySize[class] += bytes
	h.byGrade[heat.Grade()][class] += float32(bytes)
}

// Divide gives the hot part of the share to tiny copies, and then to those that were read, by grade.
// fitting is the part of the counted bytes that the share holds.
func (h *Histogram) Divide(fitting float64) (bar Bar, tinySize int64) {
	share := fitting * h.all
	tinyBelow := 0
	tiny := 0.0
	for tinyBelow < sizeClasses-1 && tiny+h.bySize[tinyBelow] < share/tinyPart {
		tiny += h.bySize[tinyBelow]
		tinyBelow++
	}

	// The neighbours of the usual size are not cheap, only rare.
	for range min(tinyBelow, 2) {
		tinyBelow--
		tiny -= h.bySize[tinyBelow]
	}
	if tinyBelow > 0 {
		tinySize = 32 << tinyBelow
	}

	left := share*HotPercent/100 - tiny
	for grade := range grades {
		bytes := 0.0
		for _, n := range h.byGrade[grade][tinyBelow:] {
			bytes += float64(n)
		}
		if bytes > left {
			return Bar((float64(grade) + left/bytes) * GradeStep), tinySize
		}
		left -= bytes
	}

	return grades * GradeStep, tinySize
}
