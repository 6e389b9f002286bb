//go:build !linux

package inplace

import (
	"errors"
	"net/netip"
)

func holdSockets(map[string]netip.AddrPort) (map[string]int, error) {
	return nil, errors.ErrUnsupported
}

func release(map[string]int) {}

func execute(string, map[string]int) error { return errors.ErrUnsupported }
