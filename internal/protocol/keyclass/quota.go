package keyclass

const (
	defaultPercent = 15
	// unshardedPercent takes its place where one node has all keys. It holds those of three sharded nodes.
	unshardedPercent = 3 * defaultPercent
	// defaultOfReplicas is how much of the replicas' share a default quota fills at most. The rest is for
	// holders that get more than the average, and for hot rows.
	defaultOfReplicas = 0.6

	// unevenReplicas allows for such a holder.
	unevenReplicas = 1.25

	// New keys and new replicas need some room too, and a class beyond its quota keeps up to a tenth more.
	mostOfKeys     = 0.8
	mostOfReplicas = 0.8
	// grownOfReplicas takes its place while a member is away. Two survivors of three need 0.9 for a full default quota.
	grownOfReplicas = 0.95
	// heirsKeys is how many quotas of its own keys such a survivor has.
	heirsKeys = 1.5
)

// GrownReplicas returns how far a quota for replicas grows, of the most that it could, if a class needs so many bytes.
//
// The last part of the share is only for a class that then fits. One that overflows keeps a little more than its quota,
// which would leave new replicas no room: each would cost a search through all the promised ones.
func GrownReplicas(most, needed float64) float64 {
	const chance = 1.03 // needed is an estimate
	if needed*chance <= most {
		return most
	}

	return most * mostOfReplicas / grownOfReplicas
}

// Room is what a node has.
type Room struct {
	Memory       int64
	ReplicaShare float64 // of Memory; 0 if a full node keeps no replicas
	Replicas     int     // of each key; at least 1 with a share
	Buffers      int64   // what the process takes from Memory at present, if the policy evicts for that
	// Taken is how much of their quotas the other classes use. The stock class gets no more than the rest.
	Taken int64
	// Unsharded says that the node has either all keys or only their replicas, so those need no share of their own.
	Unsharded bool
}

// ForKeys returns how many bytes of its own keys the node can promise to all classes.
func (r Room) ForKeys() int64 {
	if r.Unsharded {
		r.ReplicaShare = 0
	}

	return int64(float64(r.Memory) * min(MaxPercent/100.0, (1-r.ReplicaShare)*mostOfKeys))
}

// ForReplicas is the same for the replicas that it holds.
func (r Room) ForReplicas() int64 { return int64(float64(r.Memory) * r.ReplicaShare * mostOfReplicas) }

// Quota returns the bytes that one of the classes gets for keys or for replicas. If they ask for too much, all shrink alike.
func (r Room) Quota(classes []Class, class int, replicas bool) int64 {
	return r.QuotaWithin(r.Memory, classes, class, replicas, 1)
}

// QuotaWithin is Quota while buffers leave only a part of the memory. They grow in moves and restarts, when a
// class is needed most, so they lower only what all classes can have together.
//
// A growth above 1 multiplies the quota, up to the class's part of what all can have. So no class grows at the
// cost of another, and an infinite growth tells how far one could.
func (r Room) QuotaWithin(usable int64, classes []Class, class int, replicas bool, growth float64) int64 {
	each, sum := r.Wishes(classes)
	taken := 0.0
	if classes[class].Stock {
		sum = each[class]
		taken = float64(r.Taken)
	}
	wished := float64(max(sum, 1))

	left := r
	left.Memory = usable
	most := float64(left.ForKeys())
	mostGrown := most
	times := 1.0
	if replicas && !r.Unsharded {
		most = r.forReplicasWithin(usable, wished, mostOfReplicas)
		mostGrown = r.forReplicasWithin(usable, wished, grownOfReplicas)
		times = float64(r.Replicas) * unevenReplicas
	}

	times = min(times, max(most-taken, 0)/wished)
	if growth > 1 && times > 0 {
		times = min(times*growth, (mostGrown-taken)/wished)
	}

	return int64(float64(each[class]) * times)
}

// forReplicasWithin returns a part of the replicas' share. Buffers lower it only if ordinary keys cannot pay for them.
// On a small node they take a third of the memory after a few moves, and the next crash would find replicas missing.
func (r Room) forReplicasWithin(usable int64, wished, part float64) float64 {
	lowered := float64(usable) * r.ReplicaShare * part
	whole := float64(min(usable+r.Buffers, r.Memory)) * r.ReplicaShare * part
	besideKeys := float64(usable)*mostOfKeys - wished*heirsKeys

	return max(lowered, min(whole, besideKeys))
}

// Wishes returns the bytes that each class asks for, and their sum without the stock class, for which no other shrinks.
func (r Room) Wishes(classes []Class) (each [MaxInForce]int64, sum int64) {
	shared := defaultPercent / 100.0
	if r.Unsharded {
		shared = unshardedPercent / 100.0
	} else if r.ReplicaShare > 0 {
		shared = min(shared, defaultOfReplicas*r.ReplicaShare/float64(r.Replicas))
	}

	sharers := 0.0
	for i := range classes {
		if !classes[i].hasQuota() && !classes[i].Stock {
			sharers++
		}
	}

	for i := range classes {
		switch c := &classes[i]; {
		case c.Stock:
			each[i] = int64(float64(r.Memory) * shared)
			continue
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

// HeldReplicas divides the replicas of what each member owns among the others, by their weights. That is how
// the placement chooses successors, on average.
func HeldReplicas(owned, weights []float64, replicas int) (held []float64) {
	var allOwned, allWeight float64
	for i := range owned {
		allOwned += owned[i]
		allWeight += weights[i]
	}

	// What a member gives to each unit of the others' weight.
	gives := make([]float64, len(owned))
	given := 0.0
	for i := range owned {
		if others := allWeight - weights[i]; others > 0 {
			gives[i] = float64(replicas) * owned[i] / others
			given += gives[i]
		}
	}

	// Nobody holds two replicas of one key.
	held = make([]float64, len(owned))
	for i := range held {
		held[i] = min(weights[i]*(given-gives[i]), allOwned-owned[i])
	}

	return held
}
