package setting

import (
	"errors"
	"fmt"
)

// The values of after-crash.
const (
	AfterCrashFade = "fade"
	AfterCrashKeep = "keep"
)

// maxReplicaPercent bounds replica-memory. Two replicas of everything need two thirds.
const maxReplicaPercent = 75

// AfterCrashNotice is for a node that has replicas and no stated choice. People who come from Redis
// expect copies to stay, and would otherwise learn that they do not minutes after their first crash.
const AfterCrashNotice = "replicas is set and after-crash is not, so it is fade: five to ten minutes after a crash the copies " +
	"are removed, logins and locks too, and a full node keeps no copies; set after-crash to keep so that they stay as in Redis, " +
	"or to fade if no value may be old for more than ten minutes"

// KeepsCopies tells whether copies stay after the crash of their owner.
func (v *Values) KeepsCopies() bool { return v.AfterCrash == AfterCrashKeep }

func replicaMemory(p *float64) Kind {
	k := percentUpTo(p, maxReplicaPercent)
	k.Type = "per cent"
	k.Limit = fmt.Sprintf("1%% to %d%%", maxReplicaPercent)

	return k
}

// afterCrashConflicts refuses keep beside a link: a twin that has taken an old value from a copy
// is rid of it only because that copy fades.
func afterCrashConflicts(v *Values) []Conflict {
	if !v.KeepsCopies() || v.LinkSecret == "" {
		return nil
	}

	err := errors.New("keep cannot be used in a linked cluster, where an old copy would spread to the other cluster for good; " +
		"set after-crash to fade, or remove link-secret")

	return []Conflict{{[]string{"after-crash", "link-secret"}, err}}
}
