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
}
