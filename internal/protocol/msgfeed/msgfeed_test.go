package msgfeed

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/resp"
)

func decodeBytes(push []byte) (Notice, bool) {
	v, _, _ := new(resp.ReplyParser).Next(push, nil)
	return Decode(v)
}

func TestNoticesArriveAsTheyWereSent(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		sent := Notice{Kind: []Kind{Members, Turn, Missed, HandedOver, Stopped}[r.IntN(5)], At: r.Int64()}
		for i := range 1 + r.IntN(5) {
			process := Process{ID: fmt.Sprint(r.Uint64()), Boot: fmt.Sprint(r.Uint64())}
			sent.Members = append(sent.Members, Member{Process: process, Addr: fmt.Sprintf("[::%d]:7001", i)})
		}

		if got, ok := decodeBytes(sent.Encode()); !ok || !reflect.DeepEqual(got, sent) {
			t.Fatalf("%+v arrives as %+v", sent, got)
		}
	}
}

// Neither a publisher nor a subscriber chooses the first word of a push.
func TestMessagesAreNoNotices(t *testing.T) {
	for _, push := range []string{">4\r\n+pmessage\r\n+feed\r\n+stopped\r\n+x\r\n", ">3\r\n+subscribe\r\n+feed\r\n:1\r\n", "*4\r\n+feed\r\n+stopped\r\n:0\r\n*0\r\n"} {
		if n, ok := decodeBytes([]byte(push)); ok {
			t.Errorf("%q passes for %+v", push, n)
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(Notice{Kind: Members, Members: []Member{{Addr: "a:1"}}}.Encode())
	f.Add(Notice{Kind: Turn, At: 1}.Encode())

	f.Fuzz(func(t *testing.T, push []byte) {
		if n, ok := decodeBytes(push); ok && n.Kind == Members && len(n.Members) == 0 {
			t.Error("a list of members lacks the node itself")
		}
	})
}
