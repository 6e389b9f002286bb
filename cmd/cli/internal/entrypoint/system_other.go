//go:build !linux

package entrypoint

import (
	"errors"
	"os"
)

// The image exists only for Linux.

func giveAway(string, int) error     { return errors.ErrUnsupported }
func become(int, int) error          { return errors.ErrUnsupported }
func execute(string, []string) error { return errors.ErrUnsupported }

func inheritedCopy(*os.File) (string, error) { return "", errors.ErrUnsupported }

// BecomeOwnerOf works only on Linux.
func BecomeOwnerOf(string) error { return errors.ErrUnsupported }
