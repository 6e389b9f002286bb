//go:build !linux

package entrypoint

import "errors"

// The image exists only for Linux.

func giveAway(string, int) error     { return errors.ErrUnsupported }
func become(int) error               { return errors.ErrUnsupported }
func execute(string, []string) error { return errors.ErrUnsupported }
