package simulator

// moveMutants are the faults that show only if a machine fails in the middle of a move.
var moveMutants = []mutant{
	{
		name:    "copies give way to an owner that had not fetched them",
		file:    "reconcile/yield.go",
		right:   "b.unfinishedOriginal(g, branches); u != nil",
		wrong:   "b.unfinishedOriginal(g, branches); false",
		script:  "cut-during-a-return",
		finding: "lost",
	},
	{
		name:    "an import is forgotten when its source is taken for dead",
		file:    "transfer/transfer.go",
		right:   "if tell || t.eng.Now() < w.listsFrom {",
		wrong:   "if true {",
		script:  "cut-during-a-long-join",
		finding: "lost",
	},
	{
		name:  "unfetched copies keep what their owner's merge had rejected",
		file:  "reconcile/unfetched.go",
		right: "outdated := setOf(u.Rejected)",
		wrong: "outdated := setOf(nil)",
		pkg:   "reconcile",
		test:  "TestCopiesLoseOnlyWhatAnUnfinishedOwnerHasChanged",
	},
	{
		name:  "large slot: a group that differs is not sent",
		file:  "transfer/sums.go",
		right: "if s[i] != other[i] {",
		wrong: "if s[i] > other[i] {",
		pkg:   "../testkit/clustertest",
		test:  "TestStopHandsALargeSlotToItsReplicaWithoutSendingItAgain",
	},
	{
		name:  "large slot: the replica is given up for 1,024 lagging keys",
		file:  "replica/insync.go",
		right: "1), mostLaggingFactor)",
		wrong: "1), 1)",
		pkg:   "../testkit/clustertest",
		test:  "TestStopHandsALargeSlotToItsReplicaWithoutSendingItAgain",
	},
	{
		name:  "large slot: a scan goes on here at the position of the giver",
		file:  "transfer/pages.go",
		right: "p.AtGiver() || p == firstHere",
		wrong: "p == firstHere",
		pkg:   "../node/dispatch",
		test:  "TestScanGivesEveryKeyAndNoEmptyPageWhileALargeSlotIsImported",
	},
	{
		name:  "KEYS passes over a slot that changes hands",
		file:  "../gateway/proxy/keys.go",
		right: "all.isComplete() ||",
		wrong: "true ||",
		pkg:   "../gateway/proxy",
		test:  "TestKEYSListsEveryKeyOnceWhileANodeJoins",
	},
}
