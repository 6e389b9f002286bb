package replica

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/storage/keylog"
)

// hold makes calls wait until the channel that it returns is closed.
func (m *moveTest) hold() chan struct{} {
	gate := make(chan struct{})
	m.setFault(func(*Batch) (error, error) {
		<-gate
		return nil, nil
	})
	return gate
}

func (m *moveTest) write(slot uint16, key, value string) {
	m.tb.Helper()
	if err := m.from.Set(slot, []byte(key), []byte(value), 0); err != nil {
		m.tb.Fatal(err)
	}
}

// TestFinalSyncTellsWhatIsBehind: wherever a change is when a slot is given up, it is
// told; where that is not known, the copies are not inSync.
func TestFinalSyncTellsWhatIsBehind(t *testing.T) {
	const slot = 5
	for _, tc := range []struct {
		name    string
		change  func(m *moveTest)
		exact   bool
		lagging string
	}{
		{"nothing has changed", func(*moveTest) {}, true, "[]"},
		{"it has arrived", func(m *moveTest) {
			m.write(slot, "k", "2")
			<-time.After(20 * time.Millisecond)
		}, true, "[]"},
		{"in the log", func(m *moveTest) { m.write(slot, "k", "2") }, true, "[k]"},
		{"under way, and in the log", func(m *moveTest) {
			gate := m.hold()
			m.write(slot, "k", "2")
			<-time.After(20 * time.Millisecond)
			m.write(slot, "l", "2")
			<-time.After(20 * time.Millisecond)
			time.AfterFunc(20*time.Millisecond, func() { close(gate) })
		}, true, "[k l]"},
		{"deleted", func(m *moveTest) { _, _ = m.from.Delete(slot, []byte("k")) }, true, "[k]"},
		{"sent although the slot is not served", func(m *moveTest) {
			m.write(slot, "k", "2")
			m.from.SetServing(slot, false)
			<-time.After(20 * time.Millisecond)
			m.write(slot+1, "x", "2") // whatever comes then
			<-time.After(20 * time.Millisecond)
			m.same()
		}, true, "[]"},
		{"left out of a full log", func(m *moveTest) {
			for i := range keylog.MaxWaiting + 100 {
				m.write(slot+1, fmt.Sprint("x", i), "2")
				m.write(slot+1, fmt.Sprint("x", i), "3")
			}
			m.write(slot, "k", "2")
		}, false, "[]"},
		{"flushed", func(m *moveTest) { m.from.Flush() }, false, "[]"},
		{"more than an answer can name", func(m *moveTest) {
			m.setFault(func(*Batch) (error, error) { return errors.New("away"), nil })
			for i := range 3 * maxLaggingKeys {
				m.write(slot, fmt.Sprint("n", i), "2")
				if i%100 == 0 {
					<-time.After(5 * time.Millisecond)
				}
				m.write(slot, fmt.Sprint("n", i), "3")
			}
		}, false, "[]"},
		{"the receiver has forgotten", func(m *moveTest) {
			in := m.receiver.inbound(m.owner, 0)
			in.mu.Lock()
			in.number += 5
			in.mu.Unlock()
			m.write(slot, "k", "2")
			m.setFault(func(b *Batch) (error, error) {
				if b.Number == 1 {
					return errors.New("away"), nil
				}
				return nil, nil
			})
			<-time.After(20 * time.Millisecond)
		}, false, "[]"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := newMoveTest(t, 1, StreamOptions{})
				defer m.close()
				m.copy()
				<-time.After(50 * time.Millisecond)
				for _, k := range []string{"k", "l"} {
					m.write(slot, k, "1")
				}
				<-time.After(50 * time.Millisecond)
				tc.change(m)
				var slots handoff.Set
				slots.Add(slot)
				exact, lagging := m.streams.FinalSync(handoff.Peer{ID: nodeID(0), Boot: 1}, &slots)
				var keys []string
				for _, k := range lagging {
					if k.Slot == slot && exact.Has(slot) {
						keys = append(keys, string(k.Key))
					}
				}
				if exact.Has(slot) != tc.exact || fmt.Sprint(keys) != tc.lagging {
					t.Errorf("inSync: %v, behind: %v; want %v, %v", exact.Has(slot), keys, tc.exact, tc.lagging)
				}
				if again, _ := m.streams.FinalSync(handoff.Peer{ID: nodeID(0), Boot: 1}, &slots); again.Has(slot) {
					t.Error("inSync twice, though nothing is sent any more")
				}
			})
		})
	}
}

func TestLargeSlotKeepsItsCopiesAlthoughThousandsOfKeysLag(t *testing.T) {
	const slot, lag = 5, 3 * maxLaggingKeys

	synctest.Test(t, func(t *testing.T) {
		m := newMoveTest(t, 1, StreamOptions{})
		defer m.close()
		for i := range 4 * largeSlot {
			m.write(slot, fmt.Sprint("n", i), "1")
		}
		m.copy()
		time.Sleep(time.Second)

		m.setFault(func(*Batch) (error, error) { return errors.New("away"), nil })
		for i := range lag {
			m.write(slot, fmt.Sprint("n", i), "2")
			if i%100 == 0 {
				time.Sleep(time.Millisecond)
			}
		}

		var slots handoff.Set
		slots.Add(slot)
		exact, lagging := m.streams.FinalSync(handoff.Peer{ID: nodeID(0), Boot: 1}, &slots)
		if !exact.Has(slot) || len(lagging) != lag {
			t.Errorf("in sync: %v, but for %d keys; want it in sync but for %d", exact.Has(slot), len(lagging), lag)
		}
	})
}

func TestAgreementNamesOnlyKeysThatCannotArriveInTime(t *testing.T) {
	const slot = 5
	taker := handoff.Peer{ID: nodeID(0), Boot: 1}

	for name, c := range map[string]struct {
		fault func(m *moveTest)
		named int
	}{
		"a healthy receiver": {fault: func(*moveTest) {}},
		"a silent one": {named: 2, fault: func(m *moveTest) {
			m.setFault(func(*Batch) (error, error) { return errors.New("away"), nil })
		}},
		"one that has lost the stream": {named: 2, fault: func(m *moveTest) {
			in := m.receiver.inbound(m.owner, 0)
			in.mu.Lock()
			defer in.mu.Unlock()
			in.number += 5
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := newMoveTest(t, 1, StreamOptions{})
				defer m.close()
				m.copy()
				time.Sleep(50 * time.Millisecond)
				m.write(slot, "deleted", "1")
				time.Sleep(200 * time.Millisecond)

				// Both changes are still in the engine's log at the final sync.
				c.fault(m)
				m.write(slot, "written", "2")
				_, _ = m.from.Delete(slot, []byte("deleted"))
				var slots handoff.Set
				slots.Add(slot)
				_, lagging := m.streams.FinalSync(taker, &slots)

				began := time.Now()
				named := m.streams.StillLagging(taker, lagging)
				if took := time.Since(began); (len(named) != c.named) || (took > slowTakerWait) {
					t.Fatalf("%d keys are named after %v, want %d within %v", len(named), took, c.named, slowTakerWait)
				}
				if c.named == 0 {
					m.same()
				}
			})
		})
	}
}

// The taker removes a named key, so the giver's failure right after the handover would lose a session that was only renewed.
func TestAgreementWaitsForASlowTakerOfKeptCopies(t *testing.T) {
	const slot = 5
	taker := handoff.Peer{ID: nodeID(0), Boot: 1}

	silentFor := func(d time.Duration) func(*moveTest) {
		return func(m *moveTest) {
			end := time.Now().Add(d)
			m.setFault(func(*Batch) (error, error) {
				if time.Now().Before(end) {
					return errors.New("away"), nil
				}
				return nil, nil
			})
		}
	}
	backlog := func(m *moveTest) {
		m.setFault(func(*Batch) (error, error) {
			time.Sleep(20 * time.Millisecond)
			return nil, nil
		})
		for i := range 200 {
			m.write(slot, fmt.Sprint("large", i), strings.Repeat("x", 100<<10))
		}
	}

	for name, c := range map[string]struct {
		fault func(*moveTest)
		named bool
		limit time.Duration
	}{
		"a pause":                    {fault: silentFor(500 * time.Millisecond), limit: slowTakerWait},
		"a taker that stays silent":  {fault: silentFor(time.Hour), named: true, limit: slowTakerWait},
		"a stream with much to send": {fault: backlog, named: true, limit: laggingWait},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := newMoveTest(t, 1, StreamOptions{})
				defer m.close()
				m.copy()
				time.Sleep(250 * time.Millisecond)

				c.fault(m)
				m.write(slot, "session", "renewed")
				var slots handoff.Set
				slots.Add(slot)
				_, lagging := m.streams.FinalSync(taker, &slots)

				began := time.Now()
				named := m.streams.StillLagging(taker, lagging)
				if took := time.Since(began); ((len(named) > 0) != c.named) || (took > c.limit) {
					t.Errorf("%d keys are named after %v; want any: %v, within %v", len(named), took, c.named, c.limit)
				}
			})
		})
	}
}
