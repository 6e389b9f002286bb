package reconcile

import "testing"

func TestDisownedEntriesDoNotRejoin(t *testing.T) {
	const handedOver, now = 5000, 9000
	lender, taker := Term{Process: 1, Ask: 3}, Term{Process: 2, Ask: 4}
	lent := History{Born: 1000}.HeldBy(lender).HandedOver(Handover{Term: lender, At: handedOver})
	left := Branch{History: lent.LeftOver(handedOver), Entries: 7}
	next := Branch{History: lent.HeldBy(taker), Entries: 2, Live: true}
	if !left.Rejoins(now, &next) {
		t.Fatal("entries that nobody has changed do not rejoin")
	}
	next.History = next.Disowning(lender)
	if left.Rejoins(now, &next) {
		t.Error("they rejoin although a merge has removed them")
	}
}
