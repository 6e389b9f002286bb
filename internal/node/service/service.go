// Package service owns the place where a feature plugs into a node. A Service tells the node's Registry
// which commands it answers and what it wants to hear of. The node then calls the Registry, without
// knowing who is behind it.
//
// The package never knows a particular service, and commands on keys never pass through it. A Registry
// is filled by one goroutine while its node opens; afterwards it is only read, by any goroutine.
package service

import (
	"context"
	"slices"

	"github.com/ringcache/ringcache/internal/ops/info"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/stats"
)

// Service is a part of a node.
type Service interface {
	// Register is called once, before the node executes commands or serves slots.
	Register(r *Registry)
}

// Func is a Service without state of its own.
type Func func(r *Registry)

// Register calls f.
func (f Func) Register(r *Registry) { f(r) }

// Hooks are the moments of a node's life that a service takes part in. Any of them may be nil.
// Services are called in the order in which they were added, but for Leave and Stop in reverse.
type Hooks struct {
	// Run gets a goroutine when the node starts. It must return when the node's context ends.
	Run func()
	// RunWithServer is like Run, but is left out on a node that has no server in front.
	RunWithServer func()
	// Joined is called when a starting node has looked for its cluster, before it takes slots.
	Joined func(ctx context.Context)
	// Tick is called every second, on one goroutine for all services.
	Tick func()

	// Figures adds to the figures of INFO and /metrics. It may leave out sections that are not wanted.
	Figures func(st *stats.Node, want info.Selection)

	// SlotGained is called before a slot's serving bit is set, SlotLosing before it is cleared, and
	// SlotLost afterwards. The barrier's lock is held.
	SlotGained, SlotLosing, SlotLost func(slot uint16)
	// SessionClosed is called for each session that ends. It must not wait.
	SessionClosed func(c Caller)

	// Leave is called when the node closes, while it can still reach the other members.
	Leave func()
	// Stop is called after the node's context has ended. Like Leave, it is called even if Run never was.
	Stop func()
}

// Registry is what the services of one node have registered. The zero value is empty.
type Registry struct {
	clients [command.NumCommands]LoopHandler
	members [command.NumCommands]MemberLoopHandler
	hooks   []*Hooks
}

// Add puts a service at the end of the list.
func (r *Registry) Add(s Service) { s.Register(r) }

// Hook registers the hooks of a service.
func (r *Registry) Hook(h Hooks) { r.hooks = append(r.hooks, &h) }

// Loops returns the functions that each need a goroutine.
func (r *Registry) Loops(withServer bool) (loops []func()) {
	for _, h := range r.hooks {
		if h.Run != nil {
			loops = append(loops, h.Run)
		}
		if h.RunWithServer != nil && withServer {
			loops = append(loops, h.RunWithServer)
		}
	}

	return loops
}

// Joined calls that hook of all services.
func (r *Registry) Joined(ctx context.Context) {
	for _, h := range r.hooks {
		if h.Joined != nil {
			h.Joined(ctx)
		}
	}
}

// Tick calls that hook of all services.
func (r *Registry) Tick() {
	for _, h := range r.hooks {
		if h.Tick != nil {
			h.Tick()
		}
	}
}

// Figures calls that hook of all services.
func (r *Registry) Figures(st *stats.Node, want info.Selection) {
	for _, h := range r.hooks {
		if h.Figures != nil {
			h.Figures(st, want)
		}
	}
}

// SlotGained calls that hook of all services.
func (r *Registry) SlotGained(slot uint16) {
	for _, h := range r.hooks {
		if h.SlotGained != nil {
			h.SlotGained(slot)
		}
	}
}

// SlotLosing calls that hook of all services.
func (r *Registry) SlotLosing(slot uint16) {
	for _, h := range r.hooks {
		if h.SlotLosing != nil {
			h.SlotLosing(slot)
		}
	}
}

// SlotLost calls that hook of all services.
func (r *Registry) SlotLost(slot uint16) {
	for _, h := range r.hooks {
		if h.SlotLost != nil {
			h.SlotLost(slot)
		}
	}
}

// SessionClosed calls that hook of all services.
func (r *Registry) SessionClosed(c Caller) {
	for _, h := range r.hooks {
		if h.SessionClosed != nil {
			h.SessionClosed(c)
		}
	}
}

// Leave calls that hook of all services, the last one first.
func (r *Registry) Leave() {
	for _, h := range slices.Backward(r.hooks) {
		if h.Leave != nil {
			h.Leave()
		}
	}
}

// Stop calls that hook of all services, the last one first.
func (r *Registry) Stop() {
	for _, h := range slices.Backward(r.hooks) {
		if h.Stop != nil {
			h.Stop()
		}
	}
}
