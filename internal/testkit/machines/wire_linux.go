package machines

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"time"

	"golang.org/x/sys/unix"
)

// Between namespaces a round trip takes microseconds, which hides whatever waits for one. Not every kernel has netem,
// so a distant machine is connected by two TAP devices, and this process passes the frames from one to the other.

const (
	maxFrame = 65535
	// maxDelayed bounds the frames on their way. Further ones wait in the devices' queues.
	maxDelayed = 1024
	// senderAt is the place of the last byte of a frame's source address, which is its host's number.
	senderAt = 11
)

// wire is the link between a port of the switch and a machine.
type wire struct {
	port    int // descriptors of the two devices
	machine int
	delay   time.Duration // half a round trip

	queue [maxDelayed]delayedFrame
	first int // of the frames in the queue, counted since the start
	end   int
}

type delayedFrame struct {
	due   time.Time
	to    int
	bytes []byte
}

// newWire makes two devices of these names. They vanish when run returns.
func newWire(port, machine string, delay time.Duration) (w *wire, err error) {
	w = &wire{delay: delay}
	if w.port, err = openTap(port); err != nil {
		return nil, err
	}
	if w.machine, err = openTap(machine); err != nil {
		return nil, errors.Join(err, unix.Close(w.port))
	}

	return w, nil
}

func openTap(name string) (fd int, err error) {
	request, err := unix.NewIfreq(name)
	if err != nil {
		return 0, err
	}
	request.SetUint16(unix.IFF_TAP | unix.IFF_NO_PI)

	if fd, err = unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0); err != nil {
		return 0, fmt.Errorf("a round trip needs /dev/net/tun: %w", err)
	}
	if err := unix.IoctlIfreq(fd, unix.TUNSETIFF, request); err != nil {
		return 0, errors.Join(err, unix.Close(fd))
	}

	return fd, nil
}

// run passes frames until ctx ends. It waits in the kernel, since Go's timers are a millisecond late.
func (w *wire) run(ctx context.Context) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()

	defer unix.Close(w.port)
	defer unix.Close(w.machine)

	room := make([]byte, maxFrame)
	devices := []unix.PollFd{{Fd: int32(w.port), Events: unix.POLLIN}, {Fd: int32(w.machine), Events: unix.POLLIN}}

	for ctx.Err() == nil {
		w.receive(w.machine, w.port, room)
		w.receive(w.port, w.machine, room)

		wait := w.sendDue()
		_, _ = unix.Ppoll(devices, new(unix.NsecToTimespec(int64(wait))), nil)
	}
}

// receive takes the frames that wait at one end.
func (w *wire) receive(from, to int, room []byte) {
	for w.end-w.first < maxDelayed {
		size, err := unix.Read(from, room)
		if err != nil {
			return
		}

		// A frame from another machine was delayed when it left that. The caller has no wire of its own.
		if from == w.port && room[senderAt] != ownHost {
			_, _ = unix.Write(to, room[:size])
			continue
		}

		frame := &w.queue[w.end%maxDelayed]
		frame.due = time.Now().Add(w.delay)
		frame.to = to
		frame.bytes = append(frame.bytes[:0], room[:size]...)
		w.end++
	}
}

// sendDue returns how long nothing more is to be sent.
func (w *wire) sendDue() time.Duration {
	const idle = 100 * time.Millisecond

	for ; w.first < w.end; w.first++ {
		frame := &w.queue[w.first%maxDelayed]
		if wait := time.Until(frame.due); wait > 0 {
			return wait
		}

		_, _ = unix.Write(frame.to, frame.bytes) // TCP repeats a lost one
	}

	return idle
}
