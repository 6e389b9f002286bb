//go:build !linux

package inplace

import "errors"

func holdSockets(map[string]socket) (map[string]int, error) {
	return nil, errors.ErrUnsupported
}

func release(map[string]int) {}

func execute(string, map[string]int) error { return errors.ErrUnsupported }
