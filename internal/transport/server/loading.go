package server

import (
	"errors"
	"log/slog"
	"net"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// A node opens its port before it reads its warm file, which can take minutes. A cluster client that has it as its first
// seed would wait all that time, although the other nodes serve every slot. So a second server can borrow the port
// meanwhile. It checks logins as the real one will, since clients take any other error of AUTH for a wrong password.

// errLoading begins as Redis's does, which some clients compare.
const errLoading = "LOADING Redis is loading the dataset in memory"

// ServeLoading answers the clients of o.Listener with LOADING until stop is called, which closes their connections and
// leaves the listener open. Peers get no answer: to them, a node that answers is one that has started.
func ServeLoading(o Options) (stop func(), err error) {
	ln, ok := o.Listener.(deadlineListener)
	if !ok {
		return nil, errors.New("server: the listener has no deadline, so it cannot be lent")
	}

	h := loadingHandler{ended: make(chan struct{})}
	o.Listener = &lentListener{deadlineListener: ln}
	o.MoreListeners = nil
	o.Handler = h
	o.IO = IOStd
	o.Logger = slog.New(slog.DiscardHandler) // the real server warns of the same settings

	s, err := New(o)
	if err != nil {
		return nil, err
	}

	s.loading = true
	stop = func() {
		close(h.ended)
		_ = s.Close()                   // it fails only the second time
		_ = ln.SetDeadline(time.Time{}) // if the listener is closed, the next server says so
	}
	if err := s.Start(); err != nil {
		stop()
		return nil, err
	}

	return stop, nil
}

type deadlineListener interface {
	net.Listener
	SetDeadline(time.Time) error
}

// lentListener ends its Accept at Close, and keeps the port with the connections that wait there.
type lentListener struct {
	deadlineListener
	returned atomic.Bool
}

func (l *lentListener) Accept() (net.Conn, error) {
	if l.returned.Load() {
		return nil, net.ErrClosed
	}

	return l.deadlineListener.Accept()
}

func (l *lentListener) Close() error {
	l.returned.Store(true)

	return l.SetDeadline(time.Unix(1, 0))
}

// loadingHandler gets only the handshake of peers; dispatch refuses the commands of clients.
type loadingHandler struct{ ended chan struct{} }

func (h loadingHandler) Exec(c Client, cmd *command.Command, args [][]byte, w *resp.Writer, mayWait bool) bool {
	if (cmd.ID == command.RCHello) && (string(args[2]) == command.ClientRealm) {
		w.Error(errLoading)
		return true
	}

	if mayWait {
		<-h.ended
		c.CloseAfterReply()
	}

	return mayWait
}

func (loadingHandler) AwaitFresh()                                                 {}
func (loadingHandler) Closed(Client)                                               {}
func (loadingHandler) Admit(Client, *command.Command, [][]byte, *resp.Writer) bool { return true }
func (loadingHandler) Transact(Client, Transaction, *resp.Writer, bool) bool       { return true }
func (loadingHandler) Forget(Client)                                               {}
func (loadingHandler) KeepsShards([][]byte) string                                 { return errLoading }
func (loadingHandler) Track(Client, []string)                                      {}
func (loadingHandler) Untrack(Client)                                              {}
func (loadingHandler) Took(Client, command.ID, int, time.Duration)                 {}
func (loadingHandler) Failed(*command.Command, bool, []byte) bool                  { return false }
func (loadingHandler) Slow(Client, *command.Command, [][]byte, time.Duration, int) {}
func (loadingHandler) Large(Client, *command.Command, [][]byte, int64, bool)       {}
func (loadingHandler) ValueRefused(Client, string, int64)                          {}
func (loadingHandler) Account(*command.Command, [][]byte) int32                    { return -1 }
func (loadingHandler) Spent(int32, int, int, time.Duration)                        {}
