package server

import (
	"runtime"
	"testing"
)

// eachTransport runs a test over every transport that this machine has.
func eachTransport(t *testing.T, test func(t *testing.T)) {
	for _, io := range []string{IOStd, IOEpoll, IOUring} {
		t.Run(io, func(t *testing.T) {
			needs(t, io)
			was := underTest
			underTest = io
			defer func() { underTest = was }()
			test(t)
		})
	}
	t.Run("tls", func(t *testing.T) {
		useTLS(t)
		test(t)
	})
}

// needs skips a test if the machine does not have the transport.
func needs(t *testing.T, io string) {
	t.Helper()
	if io == IOStd {
		return
	}
	if io == IOUring && testing.Short() {
		t.Skip("short: epoll runs the same loops, and TestUringAsPlainCalls covers the difference")
	}
	s, err := New(Options{Listener: loopback(t), Handler: newFakeNode(), IO: io, Loops: 1})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	switch err := s.Start(); {
	case err == nil:
	case io == IOEpoll && runtime.GOOS == "linux":
		t.Fatal(err)
	default:
		t.Skip(err)
	}
}

// Whatever is tested over TCP holds for loops as well.
func TestLoops(t *testing.T) {
	suite := []struct {
		name string
		test func(*testing.T)
	}{
		{"PipelineInPieces", TestPipelineInPieces},
		{"TooLargeValueLeavesTheSessionUsable", TestTooLargeValueLeavesTheSessionUsable},
		{"ReadOnly", TestReadOnly},
		{"ContainersReachTheHandlerAsSubcommands", TestContainersReachTheHandlerAsSubcommands},
		{"InternalCommandsAreForPeers", TestInternalCommandsAreForPeers},
		{"PeersMaySendMore", TestPeersMaySendMore},
		{"PanicEndsOnlyItsSession", TestPanicEndsOnlyItsSession},
		{"HandlerWithoutReply", TestHandlerWithoutReply},
		{"Stats", TestStats},
		{"ConcurrentInspection", TestConcurrentInspection},
		{"CVE202521605OutputBeforeAuthentication", TestCVE202521605OutputBeforeAuthentication},
		{"CVE202132675HeadersReserveNothing", TestCVE202132675HeadersReserveNothing},
		{"CVE202546686AnnouncedArgumentsReserveNothing", TestCVE202546686AnnouncedArgumentsReserveNothing},
		{"CVE202627623EmptyRequests", TestCVE202627623EmptyRequests},
		{"CVE202567733ReplyInjection", TestCVE202567733ReplyInjection},
		{"MaxClients", TestMaxClients},
		{"PeerReserve", TestPeerReserve},
		{"ClientList", TestClientList},
		{"ClientSetInfo", TestClientSetInfo},
		{"ClientKill", TestClientKill},
		{"ClientKillWhileExecuting", TestClientKillWhileExecuting},
		{"CommandTable", TestCommandTable},
		{"CommandDocsOfManyNamesIsBounded", TestCommandDocsOfManyNamesIsBounded},
		{"Drain", TestDrain},
		{"CloseCutsSessionsOff", TestCloseCutsSessionsOff},
		{"LongPipelineIsReadBeforeItsReplies", TestLongPipelineIsReadBeforeItsReplies},
		{"ManyUnfinishedCommandsAreBoundedTogether", TestManyUnfinishedCommandsAreBoundedTogether},
		{"BufferBudgetReturnsToZero", TestBufferBudgetReturnsToZero},
		{"UnskippableCommandEndsTheSession", TestUnskippableCommandEndsTheSession},
		{"PeersAreCountedButNotRefused", TestPeersAreCountedButNotRefused},
		{"TransactionQueue", TestTransactionQueue},
		{"TransactionIsBounded", TestTransactionIsBounded},
	}
	runSuite := func(t *testing.T) {
		for _, tt := range suite {
			t.Run(tt.name, tt.test)
		}
	}

	withEachLoop(t, runSuite)
	t.Run("tls", func(t *testing.T) {
		useTLS(t)
		runSuite(t)
	})
}

func withEachLoop(t *testing.T, test func(*testing.T)) {
	for _, io := range []string{IOEpoll, IOUring} {
		t.Run(io, func(t *testing.T) {
			needs(t, io)
			underTest = io
			defer func() { underTest = "" }()
			test(t)
		})
	}
}
