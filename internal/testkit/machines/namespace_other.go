//go:build !linux

package machines

import (
	"context"
	"errors"
	"time"
)

var errNoNamespaces = errors.New("machines on a network need Linux")

// Isolate fails on this system.
func Isolate(context.Context) error { return errNoNamespaces }

func within(string, func() error) error { return errNoNamespaces }

type wire struct{}

func newWire(string, string, time.Duration) (*wire, error) { return nil, errNoNamespaces }

func (*wire) run(context.Context) {}
