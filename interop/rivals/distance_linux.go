package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/ringcache/ringcache/internal/testkit/machines"
)

// On loopback a round trip takes microseconds, which hides whatever waits for one. Not every kernel has netem, so the
// packets from and to servers leave through a TUN device, and this process puts them back after half a round trip.

const (
	delayDevice = "delay0"
	maxPacket   = 65535
	// maxDelayed bounds the packets on their way. Further ones wait in the device's queue.
	maxDelayed = 1024
)

// delayRoutes sends what a program here addresses to a server, or a server sends, through the device. What comes
// out of it is delivered, since the rules are only for packets that begin here. machines.Cluster draws its hosts from these networks.
const delayRoutes = `ip link set lo up
ip link set ` + delayDevice + ` mtu 65520 txqueuelen 8192 up
for key in all/rp_filter=0 ` + delayDevice + `/rp_filter=0 all/route_localnet=1 all/accept_local=1; do
	echo ${key#*=} >/proc/sys/net/ipv4/conf/${key%=*}
done
ip route add default dev ` + delayDevice + ` src 127.0.0.1 table 7
ip rule add priority 100 table local
ip rule del priority 0
for servers in 127.251.0.0/16 127.252.0.0/14; do
	ip rule add priority 10 iif lo to $servers table 7
	ip rule add priority 10 iif lo from $servers table 7
done`

// isIsolated tells whether this process has a network namespace that nobody uses.
func isIsolated() bool {
	addrs, err := net.InterfaceAddrs()

	return err == nil && len(addrs) == 0
}

// repeatIsolated runs this program again in such a namespace, in the place of this process. It returns only errors.
func repeatIsolated(ctx context.Context) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	spec, err := machines.Isolated(ctx, self, os.Args[1:]...)
	if err != nil {
		return err
	}
	program, err := exec.LookPath(spec.Binary)
	if err != nil {
		return err
	}

	return unix.Exec(program, append([]string{spec.Binary}, spec.Args...), os.Environ())
}

// keepDistance gives every connection with a server a round trip, until stop is called.
func keepDistance(ctx context.Context, roundTrip time.Duration) (stop func(), err error) {
	if !isIsolated() {
		return nil, repeatIsolated(ctx)
	}

	device, err := openDelayDevice()
	if err != nil {
		return nil, fmt.Errorf("-round-trip needs /dev/net/tun: %w", err)
	}
	if out, err := exec.CommandContext(ctx, "sh", "-ec", delayRoutes).CombinedOutput(); err != nil {
		return nil, errors.Join(fmt.Errorf("routing through %s: %w: %s", delayDevice, err, out), unix.Close(device))
	}

	ctx, cancel := context.WithCancel(ctx)
	var relaying sync.WaitGroup
	relaying.Go(func() { relay(ctx, device, roundTrip/2) }) // ends with ctx

	return func() {
		cancel()
		relaying.Wait()
		_ = unix.Close(device)
	}, nil
}

func openDelayDevice() (fd int, err error) {
	request, err := unix.NewIfreq(delayDevice)
	if err != nil {
		return 0, err
	}
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)

	if fd, err = unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0); err != nil {
		return 0, err
	}
	if err := unix.IoctlIfreq(fd, unix.TUNSETIFF, request); err != nil {
		return 0, errors.Join(err, unix.Close(fd))
	}

	return fd, nil
}

type delayedPacket struct {
	due   time.Time
	bytes []byte
}

// relay writes each packet back after a delay. It waits in the kernel, since Go's timers are a millisecond late.
func relay(ctx context.Context, device int, delay time.Duration) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()

	var queue [maxDelayed]delayedPacket
	room := make([]byte, maxPacket)

	for first, end := 0, 0; ctx.Err() == nil; {
		for ; end-first < maxDelayed; end++ {
			size, err := unix.Read(device, room)
			if err != nil {
				break
			}

			p := &queue[end%maxDelayed]
			p.due = time.Now().Add(delay)
			p.bytes = append(p.bytes[:0], room[:size]...)
		}

		for ; first < end && !time.Now().Before(queue[first%maxDelayed].due); first++ {
			_, _ = unix.Write(device, queue[first%maxDelayed].bytes) // TCP repeats a lost one
		}

		wait := 100 * time.Millisecond
		if first < end {
			wait = max(time.Until(queue[first%maxDelayed].due), 0)
		}
		_, _ = unix.Ppoll([]unix.PollFd{{Fd: int32(device), Events: unix.POLLIN}}, new(unix.NsecToTimespec(int64(wait))), nil)
	}
}
