package harm

import (
	"fmt"
	"testing"
	"time"
)

// sdkSetups are the ways to run an application. Each is compared with the defaults.
var sdkSetups = []struct {
	name      string
	control   bool // it lacks a protection that the defaults have; otherwise it adds one
	configure func(*sdkOptions)
}{
	{"no cache", true, nil},
	{"NoBackoff", true, func(o *sdkOptions) { o.NoBackoff = true }},
	{"NoLease", true, func(o *sdkOptions) { o.NoLease = true }},
	{"MaxStale", false, func(o *sdkOptions) { o.MaxStale = time.Minute }},
	{"StaleIfError and LoadRate", false, func(o *sdkOptions) {
		o.StaleIfError = time.Minute
		o.LoadRate = 500 // more than any application needs
	}},
}

func TestSDKProtectionsDoNoHarm(t *testing.T) {
	for seed := range uint64(seedCount(1, 6, 100)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			habits := sdkDraw(seed)
			t.Logf("%+v", habits)
			defaults := sdkRun(t, habits, func(*sdkOptions) {})

			for _, setup := range sdkSetups {
				t.Run(setup.name, func(t *testing.T) {
					other := sdkRun(t, habits, setup.configure)
					if setup.control {
						judge(t, defaults, other, 0)
					} else {
						judge(t, other, defaults, 0)
					}
				})
			}
		})
	}
}
