//go:build !linux

package main

import (
	"context"
	"errors"
	"time"
)

func keepDistance(context.Context, time.Duration) (stop func(), err error) {
	return nil, errors.New("-round-trip needs Linux")
}
