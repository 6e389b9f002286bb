package keyclass

const (
	defaultPercent = 15
	// defaultOfReplicas is how much of the replicas' share a default quota fills at most. The rest is for
	// holders that get more than the average, and for hot rows.
	defaultOfReplicas = 0.6

	// unevenReplicas allows for such a holder.
	unevenReplicas = 1.25

	// New keys and new replicas need some room too, and a class beyond its quota keeps up to a tenth more.
	mostOfKeys     = 0.8
	mostOfReplicas = 0.8
)

// Room is what a node has.
type Room struct {
	Memory       int64
	ReplicaShare float64 // of Memory; 0 if a full node keeps no replicas
	Replicas     int     // of each key; at least 1 with a share
}

// ForKeys returns how many bytes of its own keys the node can promise to all classes.
func (r Room) ForKeys() int64 {
	return int64(float64(r.Memory) * min(MaxPercent/100.0, (1-r.ReplicaShare)*mostOfKeys))
}

// ForReplicas is the same for the replicas that it holds.
func (r Room) ForReplicas() int64 { return int64(float64(r.Memory) * r.ReplicaShare * mostOfReplicas) }

// Quota returns the bytes that one of the classes gets for keys or for replicas. If they ask for too much, all shrink alike.
func (r Room) Quota(classes []Class, class int, replicas bool) int64 {
	return r.QuotaWithin(r.Memory, classes, class, replicas)
}

// QuotaWithin is Quota while buffers leave only a part of the memory. They grow in moves and restarts, when a
// class is needed most, so they lower only what all classes can have together.
func (r Room) QuotaWithin(usable int64, classes []Class, class int, replicas bool) int64 {
	each, sum := r.Wishes(classes)

	r.Memory = usable
	most := r.ForKeys()
	times := 1.0
	if replicas {
		most = r.ForReplicas()
		times = float64(r.Replicas) * unevenReplicas
	}

	return int64(float64(each[class]) * min(times, float64(most)/float64(max(sum, 1))))
}

// Wishes returns the bytes that each class asks for, and their sum.
func (r Room) Wishes(classes []Class) (each [MaxClasses]int64, sum int64) {
	shared := defaultPercent / 100.0
	if r.ReplicaShare > 0 {
		shared = min(shared, defaultOfReplicas*r.ReplicaShare/float64(r.Replicas))
	}

	sharers := 0.0
	for i := range classes {
		if !classes[i].hasQuota() {
			sharers++
		}
	}

	for i := range classes {
		switch c := &classes[i]; {
		case c.Bytes > 0:
			each[i] = min(c.Bytes, r.Memory)
		case c.Percent > 0:
			each[i] = int64(float64(r.Memory) * c.Percent / 100)
		default:
			each[i] = int64(float64(r.Memory) * shared / sharers)
		}
		sum += each[i]
	}

	return each, sum
}
