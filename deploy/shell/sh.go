package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/term"
	"mvdan.cc/sh/v3/interp"
	"mvdan.cc/sh/v3/syntax"
)

const (
	// maxScript stops the reading of a device or dump that was named by mistake.
	maxScript = 1 << 20

	// stopWait is how long a program may take to stop. It outlasts a node's longest drain, so the
	// container's own grace period decides.
	stopWait = 2 * time.Hour
)

// shell is one run of sh.
type shell struct {
	runner *interp.Runner

	programs sync.RWMutex // held for reading by each program that runs
	trapped  atomic.Bool  // a trap may have to run after the last command
	atPrompt bool
}

// sh runs a command, a script or a prompt, and returns the exit code.
func sh(name string, args []string) int {
	err := new(shell).run(name, args)
	if err == nil {
		return exitOK
	}
	if status, ok := errors.AsType[interp.ExitStatus](err); ok {
		return int(status)
	}

	fmt.Fprintf(os.Stderr, "%s: %v\n", name, err)
	return exitUsage
}

func (s *shell) run(name string, args []string) error {
	inv, err := parseArguments(name, args)
	if err != nil {
		return err
	}

	s.runner, err = interp.New(
		interp.StdIO(os.Stdin, os.Stdout, os.Stderr),
		interp.Params(slices.Concat(inv.options, []string{"--"}, inv.params)...),
		interp.CallHandler(s.routeCall),
		interp.ExecHandlers(s.startPrograms))
	if err != nil {
		return err
	}

	readsInput := (inv.command == nil) && (inv.path == "")
	if readsInput && (inv.interactive || term.IsTerminal(int(os.Stdin.Fd()))) {
		return s.prompt()
	}

	text, err := readScript(inv)
	if err != nil {
		return err
	}
	script, err := syntax.NewParser().Parse(strings.NewReader(text), inv.name)
	if err != nil {
		return err
	}

	markReplacing(script)
	return s.runUntilSignal(script)
}

func readScript(inv invocation) (string, error) {
	if inv.command != nil {
		return *inv.command, nil
	}

	from := os.Stdin
	if inv.path != "" {
		f, err := os.Open(inv.path)
		if err != nil {
			return "", err
		}
		defer f.Close()

		from = f
	}

	text, err := io.ReadAll(io.LimitReader(from, maxScript+1))
	if len(text) > maxScript {
		return "", fmt.Errorf("%s has more than %d bytes; name a shell script", from.Name(), maxScript)
	}
	return string(text), err
}

// runUntilSignal passes a stop on, as SIGINT, to the programs that could not replace the shell. It waits
// for them, since the end of a container's first process would kill a server that is still saving.
func (s *shell) runUntilSignal(script *syntax.File) error {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT)

	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()

	ended := make(chan error, 1)
	go func() { ended <- s.runner.Run(ctx, script) }() // ends with the script, or with the process

	select {
	case err := <-ended:
		return err
	case sig := <-signals:
		cancel()
		s.programs.Lock() // for good: nothing may start now

		return interp.ExitStatus(exitBySignal + sig.(syscall.Signal))
	}
}

// routeCall sees each command before the interpreter runs it.
func (s *shell) routeCall(_ context.Context, args []string) ([]string, error) {
	if args[0] == "trap" {
		s.trapped.Store(true)
	}

	name := 0
	if (len(args) > 1) && ((args[0] == "command") || (args[0] == "builtin")) {
		name = 1
	}
	if args[name] == "ulimit" {
		return slices.Concat([]string{ulimitCall}, args[name+1:]), nil
	}

	return args, nil
}

// startPrograms runs every command that is no builtin and no function.
func (s *shell) startPrograms(interp.ExecHandlerFunc) interp.ExecHandlerFunc {
	asChild := interp.DefaultExecHandler(stopWait)

	return func(ctx context.Context, args []string) error {
		if args[0] == ulimitCall {
			call := interp.HandlerCtx(ctx)
			if code := ulimit(args[1:], call.Stdout, call.Stderr); code != exitOK {
				return interp.ExitStatus(code)
			}

			return nil
		}

		s.programs.RLock()
		defer s.programs.RUnlock()

		if s.atPrompt { // the terminal itself sends Ctrl-C to the program, and a second one would cut its stop short
			return asChild(context.WithoutCancel(ctx), args)
		}

		call := interp.HandlerCtx(ctx)
		mark := call.Pos.Offset()
		if (mark == execMark) || ((mark == lastMark) && !s.trapped.Load()) {
			if err := replaceShell(call, args); err != nil {
				fmt.Fprintf(call.Stderr, "%s: %v\n", args[0], err)
				return interp.ExitStatus(exitNoRun)
			}
		}

		return asChild(ctx, args)
	}
}
