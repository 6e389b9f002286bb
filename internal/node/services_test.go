package node

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/node/service"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/storage/exec"
)

func TestEveryCommandOfTheTableHasAService(t *testing.T) {
	n := alone(t, nil)
	ofAdmission := []command.ID{command.RCHello, command.RCAuth, command.RCRelay, command.RCLink}

	for id := command.None + 1; id < command.NumCommands; id++ {
		cmd := command.ByID(id)
		if cmd.Conn || exec.Has(id) || cmd.Subs != nil || slices.Contains(ofAdmission, id) {
			continue
		}

		// The handler of RING only says that a subcommand is unknown.
		byParent := cmd.Parent != nil && cmd.Parent.ID != command.Ring && n.services.Handles(cmd.Parent)
		if !byParent && !n.services.Handles(cmd) {
			t.Errorf("no service registers %s: see openServices", cmd.Name)
		}
	}
}

func TestOnlyProvenMembersReachInternalHandlers(t *testing.T) {
	n := alone(t, nil)

	for id := command.None + 1; id < command.NumCommands; id++ {
		cmd := command.ByID(id)
		if !cmd.Flags.Has(command.Internal) || id == command.RCHello || id == command.RCAuth {
			continue
		}

		for _, s := range []*fakeSession{{}, {attachment: &peerSession{}}} {
			if got := runAs(t, n, s, 2, cmd.Name, "a", "b").Text(); !strings.HasPrefix(got, "ERR unknown command") {
				t.Errorf("%s answers %q", cmd.Name, got)
			}
		}
	}
}

func TestSlotHooksSurroundTheServingBit(t *testing.T) {
	running := alone(t, nil)
	n := new(Node)

	var got []string
	note := func(hook string) func(uint16) {
		return func(slot uint16) { got = append(got, fmt.Sprint(hook, " ", running.Serving(slot))) }
	}
	n.services.Hook(service.Hooks{SlotGained: note("gained"), SlotLosing: note("losing"), SlotLost: note("lost")})

	slots := hookedSlots{running.transfer, n}
	slots.SetServing(5, false)
	slots.SetServing(5, true)

	if want := []string{"losing true", "lost false", "gained false"}; !slices.Equal(got, want) || !running.Serving(5) {
		t.Errorf("got %q, want %q and a served slot", got, want)
	}
}
