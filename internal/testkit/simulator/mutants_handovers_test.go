package simulator

// handoverMutants are the faults in what a giver keeps of a slot, and in when it lets that go.
var handoverMutants = []mutant{
	{
		name:  "a full node only lends its slots in a removal",
		file:  "handoff/export.go",
		right: "(!b.slots.Full() || !expectsSlotsBack(b))",
		wrong: "!b.slots.Full()",
		pkg:   "handoff",
		test:  "TestFullNodeLendsOnlyForAMemberThatMayReturn",
	},
	{
		name:  "nobody ends the export to an earlier taker",
		file:  "handoff/open.go",
		right: "defer declinePassed(b, slot, b.unmerged[slot].parts)",
		wrong: "",
		pkg:   "handoff",
		test:  "TestNextOwnerEndsTheExportToAnEarlierTaker",
	},
	{
		name:  "the export to an earlier taker ends while its entries are on their way",
		file:  "transfer/taken.go",
		right: "if t.Window(slot) == nil {",
		wrong: "if true {",
		pkg:   "transfer",
		test:  "TestDeferredDeclineWaitsForTheEndOfTheImport",
	},
	{
		name:  "a new View voids a slow agreement",
		file:  "handoff/runner.go",
		right: "if a.Last && isWell(",
		wrong: "if false && isWell(",
		pkg:   "handoff",
		test:  "TestNewTargetsWaitForSlotsThatAWellMemberIsGivingUp",
	},
	{
		name:  "the copies of a slot that is given away lack its last second",
		file:  "replica/missed.go",
		right: "if (to == copyPassing) && !t.s.eng.Serving(slot) {",
		wrong: "if false {",
		pkg:   "replica",
		test:  "TestCopiesOfASlotThatIsGivenAwayHaveItsAcknowledgedChanges",
	},
	{
		name:  "a giver's changes count again against a taker that has a warm file",
		file:  "reconcile/judge.go",
		right: "b.withoutRepeats(b.unheardOf(other, now))",
		wrong: "b.unheardOf(other, now)",
		pkg:   "reconcile",
		test:  "TestChangesThatCameWithAHandoverCountOnlyOnce",
	},
	{
		name:  "an empty slot does not date its handover",
		file:  "handoff/export.go",
		right: "if len(c.Changes.Keys) > 0 {",
		wrong: "if false {",
		pkg:   "handoff",
		test:  "TestEmptySlotDatesTheHandoverOfItsChanges",
	},
	{
		name:  "a node does not say that it is removed",
		file:  "../node/stop.go",
		right: "n.control.AnnounceRemoval()",
		wrong: "",
		pkg:   "../testkit/clustertest",
		test:  "TestFullMembersLendNothingWhileANodeIsRemoved",
	},
}
