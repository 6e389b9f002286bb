package simulator

import (
	"bytes"
	"encoding/json"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var buildMutants = flag.Bool("mutants", false, "build the product with each planted fault, and demand that it is found")

// mutant is a fault that is planted in the product by replacing a piece of its source.
type mutant struct {
	name         string
	file         string // relative to internal/cluster
	right, wrong string
	script       string // the one of CI's that has to find it
	finding      string // the kind

	// A fault that needs a certain order of messages is found by a test in place of a script.
	pkg, test string // the package is relative to internal/cluster
}

var mutants = []mutant{
	{
		name:  "each standstill makes a return begin anew",
		file:  "handoff/steps.go",
		right: "b.rechecking && !b.suspended && !returned.Empty()",
		wrong: "false && !returned.Empty()",
		pkg:   "handoff",
		test:  "TestReturnInStepsGoesOnThroughFurtherStandstills",
	},
	{
		name:  "replicas that a holder refuses count as complete",
		file:  "../node/replica.go",
		right: "min(to.Full, want[i])",
		wrong: "min(to.Slots, want[i])",
		pkg:   "../testkit/clustertest",
		test:  "TestClusterIsNotReplicatedWhileAHolderRefusesCopies",
	},
	{
		name:    "a renewal runs although its key is in a file that is not back",
		file:    "../storage/exec/lookups.go",
		right:   "return !hasPassed(",
		wrong:   "return false && !hasPassed(",
		script:  "sessions-in-a-start-of-all",
		finding: "lost",
	},
	{
		name:    "the refusals end before the last file is merged",
		file:    "handoff/awaiting.go",
		right:   "settled && b.hasHeardAllOut() && ",
		wrong:   "",
		script:  "sessions-in-a-start-of-all",
		finding: "lost",
	},
	{
		name:    "the refusals go on when all nodes are back",
		file:    "handoff/awaiting.go",
		right:   "awaiting = false",
		wrong:   "",
		script:  "sessions-in-a-start-of-all",
		finding: "untrue",
	},
	{
		name:    "a silent node passes for one that has ended",
		file:    "../node/restart.go",
		right:   "membership.Dead && snap.Members[i].Refused",
		wrong:   "membership.Dead",
		script:  "blackout-beside-a-cut-off-node",
		finding: "old",
	},
	{
		name:    "a saver vouches for slots that it has handed to the missing node",
		file:    "handoff/missing.go",
		right:   "SetOf(f.Served).Without(SetOf(m.Taken))",
		wrong:   "SetOf(f.Served)",
		script:  "blackout-without-the-last-node",
		finding: "old",
	},
	{
		name:    "a script takes a key that is still moving for absent",
		file:    "../storage/exec/script.go",
		right:   "hasKeys && c.Attempts != nil &&",
		wrong:   "false &&",
		script:  "tags-are-flushed-in-a-move",
		finding: "old",
	},
	{
		name:  "an embedded write from before a standstill takes its short path",
		file:  "../node/dispatch/embedded.go",
		right: " || g.Gate.StoodSince(p.admitted)",
		pkg:   "../node/dispatch",
		test:  "TestEveryWayMeetsEveryGuard/late-write/embedded",
	},
	{
		name:    "a replica of any age answers",
		file:    "../node/dispatch/replica_read.go",
		right:   "CurrentWithin(of, age)",
		wrong:   "CurrentWithin(of, 100*age)",
		script:  "replicas-fall-behind",
		finding: "old",
	},
	{
		name:    "a replica of any age answers after a restart",
		file:    "../node/dispatch/replica_read.go",
		right:   "of.ID, cmp.Or(age,",
		wrong:   "of.ID, 100*cmp.Or(age,",
		script:  "replicas-fall-behind",
		finding: "old",
	},
	{
		name:    "a restart in place silences the replicas",
		file:    "../node/dispatch/replica_read.go",
		right:   "all.Inherited(slot) || d.cluster.Replicas",
		wrong:   "d.cluster.Replicas",
		script:  "replicas-fall-behind",
		finding: "lost",
	},
	{
		name:    "writes that waited through a freeze run",
		file:    "../node/replaced.go",
		right:   "n.front.StoodStill(a.Stood)",
		wrong:   "",
		script:  "writes-wait-in-sockets",
		finding: "old",
	},
	{
		name:    "the rest of a pass counts as later than its freeze",
		file:    "../node/node.go",
		right:   "n.eng.DateWrites(n.gate.Date)",
		wrong:   "",
		script:  "freeze-inside-a-pass",
		finding: "old",
	},
	{
		name:    "writes that waited through a cut run",
		file:    "../node/view.go",
		right:   "n.front.Suspect(p.suspects())",
		wrong:   "",
		script:  "writes-wait-in-a-cut-of-two",
		finding: "old",
	},
	{
		name:    "a script takes its own write for a withheld entry",
		file:    "../storage/engine/withhold.go",
		right:   "if s.undo != nil && ",
		wrong:   "if false && ",
		script:  "last-node-restarts-alone",
		finding: "lost",
	},
	{
		name:    "an empty owner ignores the copies in a warm file",
		file:    "handoff/open.go",
		right:   "!p.Stored && p.HasCopies()",
		wrong:   "p.HasCopies()",
		script:  "blackout-after-a-crash-and-a-stop",
		finding: "lost",
	},
	{
		name:    "an unplugged node answers without a check",
		file:    "../node/replacement/seclusion.go",
		right:   "s.phase.CompareAndSwap(unused, due)",
		wrong:   "",
		script:  "unplugged-node-returns",
		finding: "old",
	},
	{
		name:    "an unplugged node asks no dropped member",
		file:    "../node/replacement/dropped.go",
		right:   "members = append(members, m.Member)",
		wrong:   "_ = m",
		script:  "unplugged-node-returns",
		finding: "old",
	},
	{
		name:    "an unplugged node answers before it has merged",
		file:    "../node/replacement/check.go",
		right:   "case c.caughtUp(), overdue",
		wrong:   "case c.outdated(), c.caughtUp(), overdue",
		script:  "unplugged-node-returns",
		finding: "old",
	},
	{
		name:  "an unplugged node waits for its old connections",
		file:  "../node/replacement/watch.go",
		right: "w.p.Conns.Reconnect()",
		wrong: "",
		pkg:   "../testkit/clustertest",
		test:  "TestUnpluggedNodeAskedOnItsOldConnections",
	},
	{
		name:  "members take an unplugged node back before it has asked them",
		file:  "../node/replacement/isolation.go",
		right: "i.stage.CompareAndSwap(cutOff, probed)",
		wrong: "false",
		pkg:   "../node/replacement",
		test:  "TestProbesOfOneWayCauseOneRecheck",
	},
	{
		name:  "a member's probe begins no check",
		file:  "../node/replacement/isolation.go",
		right: "i.prober.Store(&by)\n\t\tg.checkAfterIsolation()",
		wrong: "",
		pkg:   "../testkit/clustertest",
		test:  "TestIsolatedNodeThatIsProbedWaitsForSlowWitnesses",
	},
	{
		name:  "an owner's entries fade beside whole copies",
		file:  "reconcile/merge.go",
		right: "case b.isOutrun(branches, results):",
		wrong: "case false:",
		pkg:   "reconcile",
		test:  "TestOwnerGivesWayOnlyToKeptCopiesThatWereWhole",
	},
	{
		name:    "a node with a health check does not look out for its network",
		file:    "../node/replacement/isolation.go",
		right:   "i.begun.Notify()",
		wrong:   "",
		script:  "unplugged-node-with-a-local-client",
		finding: "old",
	},
	{
		name:    "a late answer is thrown away",
		file:    "membership/dial.go",
		right:   "if <-answer == nil {",
		wrong:   "if cancel(); false {",
		script:  "busy-node-is-declared-dead",
		finding: "untrue",
	},
	{
		name:    "a write just before a change elsewhere wins",
		file:    "reconcile/horizon.go",
		right:   "change+clearlyLater+1",
		wrong:   "change-clearlyLater+1",
		script:  "write-just-before-a-delete",
		finding: "old",
	},
	{
		name:    "the final sync forgets the batch in flight",
		file:    "replica/insync.go",
		right:   "t.queue.from(t.queue.acked)",
		wrong:   "t.queue.from(t.queue.taken)",
		script:  "handover-overtakes-copies",
		finding: "old",
	},
	{
		name:    "an overflow forgets a delete",
		file:    "replica/overflow.go",
		right:   "t.noteOutdated(c)",
		wrong:   "",
		script:  "deletes-behind-a-burst",
		finding: "old",
	},
	{
		name:    "an overflow discards the copies of its slots",
		file:    "replica/overflow.go",
		right:   "return keys.Has(fingerprint)",
		wrong:   "return keys.Has(fingerprint) || true",
		script:  "crash-during-a-burst",
		finding: "lost",
	},
	{
		name:    "a third node keeps no backup",
		file:    "handoff/backup.go",
		right:   "return !exported &&",
		wrong:   "return false && !exported &&",
		script:  "giver-crashes-in-a-join",
		finding: "lost",
	},
	{
		name:    "a reserve skips a state",
		file:    "handoff/export.go",
		right:   "b.enter(slot, Exported)",
		wrong:   "",
		script:  "giver-crashes-in-a-join",
		finding: "state",
	},
	{
		name:    "fading removes nothing",
		file:    "handoff/fade.go",
		right:   "b.slots.Fade(slot, f.Before, f.done, to, why)",
		wrong:   "if why != Faded { b.slots.Fade(slot, f.Before, f.done, to, why) }",
		script:  "copies-lack-deletes",
		finding: "old",
	},
	{
		name:    "copies are dropped at a crash",
		file:    "handoff/copies.go",
		right:   "b.counts.TakenOver++",
		wrong:   "b.slots.DropSlot(slot, Redundant)",
		script:  "wait-confirms-lagging-copies",
		finding: "lost",
	},
	{
		name:    "a key that expires on a replaced node counts as changed",
		file:    "../storage/engine/renewal.go",
		right:   " && m.event != EventExpire",
		wrong:   "",
		script:  "away-beyond-the-ttl",
		finding: "lost",
	},
	{
		name:    "a field that expires on a replaced node counts as changed",
		file:    "../storage/fieldttl/timer.go",
		right:   "tx.Expiring()",
		wrong:   "tx.Edits(true)",
		script:  "away-with-fields",
		finding: "lost",
	},
	{
		name:    "a shorter TTL passes for a renewal",
		file:    "../storage/engine/renewal.go",
		right:   "(before != 0 && deadline >= before)",
		wrong:   "before != 0",
		script:  "away-beyond-the-ttl",
		finding: "old",
	},
	{
		name:    "a renewal is logged as a change",
		file:    "../storage/engine/changes.go",
		right:   "if m.renewal {",
		wrong:   "if false {",
		script:  "away-renewed-on-both-sides",
		finding: "lost",
	},
	{
		name:    "the earlier of two deadlines stays",
		file:    "reconcile/renewals.go",
		right:   "r.Deadline > other.deadline",
		wrong:   "!contested || r.Deadline < other.deadline",
		script:  "away-renewed-on-both-sides",
		finding: "lost",
	},
	{
		name:    "a slot that returns in a merge loses what was not fetched",
		file:    "transfer/slots.go",
		right:   "r = r.Without(f)",
		wrong:   "if r = r.Without(f); f.Only != nil { return nil }",
		script:  "away-and-upset",
		finding: "lost",
	},
	{
		name:    "a slot that returns after a lost agreement loses its entries",
		file:    "handoff/open.go",
		right:   "return whole && ",
		wrong:   "return false && whole && ",
		script:  "away-and-unheard",
		finding: "lost",
	},
	{
		name:    "a renewed copy undoes a delete that an overflow has left out",
		file:    "replica/missed.go",
		right:   "t.s.missed.addOverflow(t, slot)",
		wrong:   "",
		script:  "away-after-an-overflow",
		finding: "old",
	},
	{
		name:    "an overflow outdates all renewed copies of its slots",
		file:    "replica/missed.go",
		right:   "if keys.Coarse && m.bytes >= mostBytes {",
		wrong:   "if true {",
		script:  "away-after-an-overflow",
		finding: "lost",
	},
	{
		name:    "a write that had arrived counts as missed for lack of an answer",
		file:    "handoff/copies.go",
		right:   "h.Gaps[0].Heard = b.heardBy(slot)",
		wrong:   "",
		script:  "away-with-fields",
		finding: "lost",
	},
	{
		name:    "only the owner's own merge knows what its copies have missed",
		file:    "handoff/release.go",
		right:   "b.attachLags(&given)",
		wrong:   "",
		script:  "away-without-weight",
		finding: "lost",
	},
	{
		name:    "a warm file does not tell what its copies have missed",
		file:    "handoff/restart.go",
		right:   "b.saveLags(r)",
		wrong:   "",
		script:  "renewed-after-a-save-as-another-wakes",
		finding: "lost",
	},
	{
		name:    "all that an owner ever wrote counts against copies from a file",
		file:    "reconcile/judge.go",
		right:   "other = b.unheardOf(other, now)",
		wrong:   "",
		script:  "away-while-the-stand-in-saves",
		finding: "lost",
	},
	{
		name:    "a save does not wait for reserves",
		file:    "../node/restart.go",
		right:   "c.streams.Settled(serving)",
		wrong:   "",
		script:  "save-just-after-waking",
		finding: "(old|lost)",
	},
	{
		name:  "copies give way to an owner whose entries are ignored",
		file:  "handoff/open.go",
		right: " && !b.replacedByCopies(&r)",
		wrong: "",
		pkg:   "handoff",
		test:  "TestCopiesGaveWayToAnOwnerWhoseEntriesWereIgnored",
	},
	{
		name:  "an export that has crossed ours counts as outdated",
		file:  "handoff/open.go",
		right: " && !b.hasCrossed(&r)",
		wrong: "",
		pkg:   "handoff",
		test:  "TestExportsThatCrossedLostTheWritesOfTheStandIn",
	},
	{
		name:  "an export of which its taker never heard is given up",
		file:  "handoff/open.go",
		right: "!inSync && b.isUnheard(slot, &c, all)",
		wrong: "false",
		pkg:   "handoff",
		test:  "TestSlotThatReturnedFromATakerWithoutEntriesWasEmptied",
	},
	{
		name:  "cold keys crowd out the replicas of a class",
		file:  "handoff/leftover.go",
		right: "ok && !declared &&",
		wrong: "ok && (declared || true) &&",
		pkg:   "handoff",
		test:  "TestLeftOverEntriesKeptSessionsWithoutAReplica",
	},
	{
		name:  "a flush spares what a suspended giver has exported",
		file:  "handoff/flush.go",
		right: "|| mereCopies ||",
		wrong: "|| mereCopies || !p.Live ||",
		pkg:   "handoff",
		test:  "TestFlushMissedASlotWhoseGiverHadStoppedServing",
	},
	{
		name:  "the import after a return refuses keys from before the cut",
		file:  "transfer/transfer.go",
		right: "cmp.Or(t.eng.RenewWindow(slot), open.gen)",
		wrong: "cmp.Or(open.gen)",
		pkg:   "../testkit/clustertest",
		test:  "TestScripts/cutinimport",
	},
	{
		name:  "a first TTL makes a new value count as a modification of the old one",
		file:  "../storage/engine/changes.go",
		right: "} else if m.redated {",
		wrong: "} else if false {",
		pkg:   "../storage/engine",
		test:  "TestValueWasLostInAMergeAfterSetAndExpire",
	},
	{
		name:  "members call a node that has returned on their old connections",
		file:  "../node/replacement/watch.go",
		right: "w.p.Conns.ReconnectTo(addr)",
		wrong: "_ = addr",
		pkg:   "../testkit/clustertest",
		test:  "TestMembersCalledAReturnedNodeOnTheirOldConnections",
	},
	{
		name:  "a returning node exports its file to the stand-ins",
		file:  "../node/join.go",
		right: "n.barrier.KeepFile()",
		wrong: "",
		pkg:   "../testkit/clustertest",
		test:  "TestRestartedNodeTookAllItsClientsBeforeItServedThem/by_default",
	},
	{
		name:  "a command overtakes one that was sent to a stand-in",
		file:  "../transport/server/ordered.go",
		right: "\"-ASK \", ",
		wrong: "",
		pkg:   "../testkit/clustertest",
		test:  "TestForwardedRequestsHeldUpTheOtherSlotsOfTheirConnection",
	},
	{
		name:  "nothing is compared after echoes were left out",
		file:  "replica/echo.go",
		right: "e.skipped.Add(c.slot)",
		wrong: "",
		pkg:   "../testkit/clustertest",
		test:  "TestValueThatItsGiverHasEvictedGetsAReplica",
	},
	{
		name:  "the log ends before a slow saver is back",
		file:  "reconcile/recorder.go",
		right: "max(leftFor, r.savers[id])",
		wrong: "leftFor",
		pkg:   "reconcile",
		test:  "TestLogEndedBeforeASlowSaverWasBack",
	},
	{
		name:  "slow members pass for silent ones after a cut",
		file:  "../node/replacement/poll.go",
		right: "w.gate.Silent() || !w.seesAlive(m.ID)",
		wrong: "true",
		pkg:   "../testkit/clustertest",
		test:  "TestSlowMembersPassedForSilentOnesAfterACut",
	},
	{
		name:  "slow members pass for silent ones after a freeze",
		file:  "../node/replacement/starved.go",
		right: "answered() || g.probed.Load() < midway",
		wrong: "midway != 0",
		pkg:   "../testkit/clustertest",
		test:  "TestSlowMembersPassedForSilentOnesAfterAFreeze",
	},
	{
		name:  "a node that wakes and drops its weight serves on",
		file:  "handoff/barrier.go",
		right: "if b.losesDoubtedSlots() {",
		wrong: "if false {",
		pkg:   "../testkit/clustertest",
		test:  "TestNodeThatDroppedItsWeightOnWakingServedOldValues",
	},
	{
		name:  "earlier restarts crowd out what copies have missed",
		file:  "replica/missed.go",
		right: "m.makeRoom(now)",
		wrong: "",
		pkg:   "replica",
		test:  "TestEarlierRestartsLeftNoRoomForWhatCopiesHadMissed",
	},
}

// TestMutants is `make mutants`. Without its flag, it only checks that each fault can still be planted.
func TestMutants(t *testing.T) {
	for _, m := range append(mutants, moveMutants...) {
		t.Run(m.name, func(t *testing.T) {
			overlay := m.plant(t)
			if m.test != "" {
				m.runTest(t, overlay)
				return
			}

			script := load(t, "testdata/"+m.script+".txt")
			if !*buildMutants {
				return
			}

			if r := Run(t, script, nil); len(r.Findings) > 0 {
				t.Fatalf("%s fails without the fault too: %v", m.script, r.Findings)
			}

			only := "^Test(ShareOf|Other)Scripts$/^" + m.script + "$"
			out, err := exec.CommandContext(t.Context(), "go", "test", "-count=1", "-vet=off", "-overlay", overlay, "-run", only).CombinedOutput()

			// A build that fails, or a panic, has found nothing.
			finding := regexp.MustCompile(m.finding + `: at [\d.]+s, .*`).Find(out)
			if err == nil || finding == nil {
				t.Fatalf("%s has no finding of kind %q:\n%s", m.script, m.finding, out)
			}
			t.Logf("found by %s: %s", m.script, finding)
		})
	}
}

// runTest demands that the test of a mutant fails with the fault. CI shows that it passes without.
func (m mutant) runTest(t *testing.T, overlay string) {
	if !*buildMutants {
		return
	}

	out, _ := exec.CommandContext(t.Context(), "go", "test", "-count=1", "-vet=off", "-overlay", overlay, "-run", "^"+m.test, "../../cluster/"+m.pkg).CombinedOutput()
	if !bytes.Contains(out, []byte("--- FAIL")) || bytes.Contains(out, []byte("panic:")) {
		t.Fatalf("%s has not found it:\n%s", m.test, out)
	}
	t.Logf("found by %s", m.test)
}

// plant writes the faulty source aside, and returns a file for the go command's flag -overlay.
func (m mutant) plant(t *testing.T) string {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	original, err := filepath.Abs("../../cluster/" + m.file)
	must(err)
	source, err := os.ReadFile(original)
	must(err)
	if n := strings.Count(string(source), m.right); n != 1 {
		t.Fatalf("%s has %q %d times, want once; update the mutant, and run make mutants", m.file, m.right, n)
	}

	faulty := filepath.Join(t.TempDir(), "faulty.go")
	must(os.WriteFile(faulty, []byte(strings.Replace(string(source), m.right, m.wrong, 1)), 0o644))

	overlay := filepath.Join(t.TempDir(), "overlay.json")
	text, err := json.Marshal(map[string]any{"Replace": map[string]string{original: faulty}})
	must(err)
	must(os.WriteFile(overlay, text, 0o644))
	return overlay
}
