package main

import (
	"math"
	"math/rand/v2"
)

// The shares of the requests. The rest is for rows.
const (
	loginShare   = 0.06
	lockShare    = 0.01
	counterShare = 0.03
	pageShare    = 0.05
)

// Crawlers keep no cookies, so each of their requests leaves a session. Many make ten for each login of a user.
var (
	crawlerCounts = []string{"none", "few", "many"}
	crawlerShares = map[string]float64{"few": 0.01, "many": 0.03}
)

// The share of each kind's requests that deletes.
const (
	updateShare     = 0.1 // of the writes of rows
	logoutShare     = 0.05
	unlockShare     = 0.2
	invalidateShare = 0.02
)

// shiftEvery is after how many requests a cold row becomes the hottest, if popularity shifts.
const shiftEvery = 200

type kind string

const (
	row       kind = "row"
	overwrite kind = "overwrite" // of a row
	lookup    kind = "lookup"    // of a row, which is not stored after a miss
	login     kind = "login"
	lock      kind = "lock"
	increment kind = "increment"
	page      kind = "page"
	crawl     kind = "crawl"
)

type request struct {
	kind    kind
	number  int
	deletes bool
}

// requests draws those of one period. The sequence depends neither on the answers nor on how long
// earlier periods took, so both products get the same.
type requests struct {
	*setting
	period int
	// plainWrites, if not 0, leaves only GET and SET of rows, with this share of SET.
	plainWrites float64

	random *rand.Rand
	count  int
}

func newRequests(s *setting, period int, plainWrites float64) *requests {
	return &requests{setting: s, period: period, plainWrites: plainWrites, random: rand.New(rand.NewPCG(s.Seed, uint64(1+period)))}
}

func (r *requests) next() request {
	r.count++
	which := r.random.Float64()
	action := r.random.Float64()
	writes := float64(r.Writes) / 100

	switch {
	case action < r.plainWrites:
		return request{overwrite, r.ownRow(), false}
	case r.plainWrites > 0:
		return request{lookup, r.ownRow(), false}
	case which < loginShare:
		return request{login, r.random.IntN(r.Logins), action < logoutShare}
	case which < loginShare+lockShare:
		return request{lock, r.random.IntN(r.Locks), action < unlockShare}
	case which < loginShare+lockShare+counterShare:
		return request{increment, r.random.IntN(counterCount), false}
	case which < loginShare+lockShare+counterShare+pageShare:
		return request{page, r.random.IntN(tagCount * pagesPerTag), action < invalidateShare}
	case which >= 1-crawlerShares[r.Crawlers]:
		return request{kind: crawl}
	case action < writes*(1-updateShare):
		return request{overwrite, r.ownRow(), false}
	}

	return request{row, r.ownRow(), action < writes}
}

// ownRow draws a row that no pool has.
func (r *requests) ownRow() int {
	for {
		if number := r.row(); !r.belongsToPool(number) {
			return number
		}
	}
}

// row draws a row by its popularity.
func (r *requests) row() int {
	rank := zipfRank(r.random.Float64(), r.Rows, r.Zipf)
	if r.Popularity == "steady" || r.period == 0 {
		return rank
	}

	// Every period shifts by the same amount, however long it lasts.
	perPeriod := int(r.Watch.Seconds()) * r.Rate
	shift := ((r.period-1)*perPeriod + min(r.count, perPeriod)) / shiftEvery

	return (rank + r.Rows - shift%r.Rows) % r.Rows
}

// zipfRank maps a uniform number in [0, 1) to one of n ranks, by inverting the integral of x^-exponent
// from 0.5 to n+0.5. Unlike workload.Zipf, that works on both sides of the exponent 1.
func zipfRank(uniform float64, n int, exponent float64) int {
	power := 1 - exponent
	if power == 0 {
		power = 1e-6
	}

	low := math.Pow(0.5, power)
	high := math.Pow(float64(n)+0.5, power)

	return min(n-1, int(math.Pow(low+uniform*(high-low), 1/power)-0.5))
}
