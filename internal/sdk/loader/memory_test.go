package loader

import (
	"math/rand/v2"
	"strconv"
	"testing"
	"time"
)

func TestMemoryIsBoundedAndKeepsWhatIsRead(t *testing.T) {
	const limit = 256 << 10
	m, a := newMemory(limit), answer{data: make([]byte, 1000)}
	for i := range 5000 {
		m.put("popular", &a, 0, moment{})
		m.put(strconv.Itoa(i), &a, 0, moment{})
		if _, ok := m.get("popular"); !ok {
			t.Fatal("lost after ", i)
		}
	}
	entries := 0
	for i := range m.shards {
		entries += m.shards[i].memos.Len()
	}
	if entries*len(a.data) > limit {
		t.Errorf("%d entries", entries)
	}
}

func TestMemoryIgnoresAReadThatAWriteOvertook(t *testing.T) {
	for name, write := range map[string]func(*memory){
		"delete": func(m *memory) { m.overwrite("c:k", nil, moment{tick: 1}, moment{tick: 2}) },
		"clear":  func(m *memory) { m.clear("c:", moment{tick: 2}) },
	} {
		m := newMemory(1 << 20)
		m.put("c:k", &answer{}, 0, moment{})
		write(m)
		m.put("c:k", &answer{}, 0, moment{tick: 1})
		if _, ok := m.get("c:k"); ok {
			t.Errorf("remembered after a %s", name)
		}
	}
}

func TestReadsWithoutTheLockStillConfirm(t *testing.T) {
	const version = 0xabcdef0123456789
	m, puts := newMemory(1<<20), 0
	for ms := range int64(5000) {
		now := moment{time: time.UnixMilli(1e12 + ms)}
		if !m.confirmedRecently(version, now) {
			m.put("k", &answer{}, version, now)
			puts++
		}
		e, _ := m.get("k")
		if age := now.time.Sub(e.confirmed); age < 0 || age > 34*time.Millisecond || puts > 7 {
			t.Fatalf("after %d ms: confirmed %v ago, %d puts", ms, age, puts)
		}
	}
}

// With one place for each stamp, 46 % of these reads took the lock.
func TestStampsOfManyKeysPushedEachOtherOut(t *testing.T) {
	const keys = 10_000
	m := newMemory(1 << 20)
	now := moment{time: time.UnixMilli(1e12)}

	locked := 0
	for pass := range 2 {
		versions := rand.New(rand.NewPCG(1, 1))
		for range keys {
			if !m.confirmedRecently(versions.Uint64(), now) && pass > 0 {
				locked++
			}
		}
	}

	if locked > keys/10 {
		t.Errorf("%d of %d repeated reads took the lock", locked, keys)
	}
}
