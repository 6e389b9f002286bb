//go:build !linux

package servers

import "errors"

// ReserveCore needs Linux.
func ReserveCore() (core string, release func() error, err error) {
	return "", nil, errors.New("giving the servers a processor of their own needs Linux")
}

func letServersFallAsleep() {}
