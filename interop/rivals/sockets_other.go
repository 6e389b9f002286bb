//go:build !linux

package main

import "errors"

func eachSocket(func(socket)) error { return errors.New("only Linux tells them") }
