package service

import (
	"slices"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

func TestServicesRunInOrderAndStopInReverse(t *testing.T) {
	var r Registry
	var calls []string
	for _, name := range []string{"1", "2"} {
		note := func(hook string) func() { return func() { calls = append(calls, hook+name) } }
		r.Hook(Hooks{Run: note("run"), RunWithServer: note("serve"), Tick: note("tick"), Leave: note("leave"), Stop: note("stop")})
		r.Hook(Hooks{})
	}

	for _, loop := range slices.Concat(r.Loops(false), r.Loops(true)) {
		loop()
	}
	r.Tick()
	r.Leave()
	r.Stop()

	const want = "run1 run2 run1 serve1 run2 serve2 tick1 tick2 leave2 leave1 stop2 stop1"
	if got := strings.Join(calls, " "); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestCommandsFindTheirHandlerAndStayOffTheLoop(t *testing.T) {
	var r Registry
	r.Command(func(_ Caller, _ *command.Command, _ [][]byte, w *resp.Writer) { w.Simple("parent") }, command.Ring)
	r.Operator(command.RingNote, func(_ Caller, args []string) (any, error) { return args[0], nil })
	r.MemberCommand(func(_ topology.NodeID, _ *command.Command, _ [][]byte, w *resp.Writer) { w.Simple("member") }, command.RCPing)

	args := [][]byte{[]byte("a"), []byte("b"), []byte("c")}
	for id, want := range map[command.ID]string{
		command.RingNote: "$1\r\nc\r\n",
		command.RingPins: "+parent\r\n",
		command.RCPing:   "-ERR command 'rc.ping' is not served by a node\r\n",
	} {
		var w resp.Writer
		cmd := command.ByID(id)
		if r.Execute(nil, cmd, args, &w, false) || len(w.Buf) > 0 {
			t.Errorf("%s ran on an event loop", cmd.Name)
		}
		if !r.Execute(nil, cmd, args, &w, true) || string(w.Buf) != want {
			t.Errorf("%s: got %q, want %q", cmd.Name, w.Buf, want)
		}
	}
}

func TestASecondHandlerIsRefused(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("it has replaced the first")
		}
	}()

	new(Registry).Command(func(Caller, *command.Command, [][]byte, *resp.Writer) {}, command.Info, command.Info)
}
