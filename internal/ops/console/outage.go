package console

import (
	"time"

	"github.com/ringcache/ringcache/internal/protocol/keypattern"
	"github.com/ringcache/ringcache/internal/protocol/protection"
)

// The changes that declare and end a database outage. Their arguments are the keys and, to declare, a time.
const (
	declareOutage = "OUTAGE FOR"
	outageCommand = "protect outage"
)

// outageLine spells the command for the order's keys.
func (p *planner) outageLine(flags ...string) string {
	return p.command(outageCommand + " " + shellLine(append(flags, "--keys", p.Args[0])))
}

func (p *planner) endOutage() error {
	keys, err := keypattern.Parse(p.Args[0])
	if err != nil {
		return invalid("%v", err)
	}

	p.Args[0] = keys.String() // harmless in a terminal
	p.Command = p.outageLine("--end")
	return nil
}

func (p *planner) declareOutage() error {
	lasts, err := time.ParseDuration(p.Args[1])
	if err != nil || lasts < time.Second || lasts > protection.MaxOutage {
		return invalid("an outage lasts from 1s to 24h; give the time with its unit")
	}
	if err := p.endOutage(); err != nil {
		return err
	}

	p.Undo = append(p.Undo, p.Command)
	p.Command = p.outageLine("--for", p.Args[1])
	return nil
}
