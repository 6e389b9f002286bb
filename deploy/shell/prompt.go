package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"mvdan.cc/sh/v3/interp"
	"mvdan.cc/sh/v3/syntax"
)

// prompt runs what a person types, until exit or the end of the input.
func (s *shell) prompt() error {
	s.atPrompt = true
	signal.Notify(make(chan os.Signal, 1), os.Interrupt) // Ctrl-C must not end the shell; programs would inherit Ignore

	for {
		again, err := s.promptUntilTypo()
		if !again {
			return err
		}

		fmt.Fprintln(os.Stderr, err)
	}
}

// promptUntilTypo needs a new parser each time, since one that has failed reads no further.
func (s *shell) promptUntilTypo() (isTypo bool, last error) {
	parser := syntax.NewParser()
	fmt.Fprint(os.Stderr, "$ ")

	for statements, err := range parser.InteractiveSeq(os.Stdin) {
		if err != nil {
			return isSyntaxFault(err), err
		}
		if parser.Incomplete() {
			fmt.Fprint(os.Stderr, "> ")
			continue
		}

		for _, statement := range statements {
			last = s.runTyped(statement)
			if errors.Is(last, context.Canceled) { // the interpreter takes Ctrl-C for an exit
				last = interp.ExitStatus(exitBySignal + syscall.SIGINT)
				fmt.Fprintln(os.Stderr)
				break
			}
			if s.runner.Exited() {
				return false, last
			}
		}
		fmt.Fprint(os.Stderr, "$ ")
	}

	return false, last
}

// runTyped lets Ctrl-C end a loop.
func (s *shell) runTyped(statement *syntax.Stmt) error {
	if statement.Background {
		return s.runner.Run(context.Background(), statement)
	}

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()

	return s.runner.Run(ctx, statement)
}

func isSyntaxFault(err error) bool {
	switch err.(type) {
	case syntax.ParseError, syntax.LangError:
		return true
	}

	return false
}
