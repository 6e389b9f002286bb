package main

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"
	"mvdan.cc/sh/v3/expand"
	"mvdan.cc/sh/v3/interp"
	"mvdan.cc/sh/v3/syntax"
)

// A server has to be a container's first process, to get its signals. So exec and a script's last command
// replace the shell. The interpreter runs subshells, pipes and jobs as goroutines, which that would end,
// and tells a handler only where a command stands. So the commands that are safe get an offset in the
// script that no real one has, not even in eval or in a sourced file.
const (
	execMark = 1<<31 + iota
	lastMark
)

// markReplacing marks the commands that may replace the shell.
func markReplacing(script *syntax.File) {
	if hasJobs(script) {
		return
	}

	markLast(script.Stmts)

	syntax.Walk(script, func(node syntax.Node) bool {
		switch node := node.(type) {
		case *syntax.Subshell, *syntax.CmdSubst, *syntax.FuncDecl: // a function may be called in a subshell
			return false
		case *syntax.BinaryCmd:
			return !isPipe(node)
		case *syntax.CallExpr:
			if (len(node.Args) > 1) && (node.Args[0].Lit() == "exec") {
				mark(node, execMark)
			}
		}
		return true
	})
}

// hasJobs reports whether a part of the script may run beside the rest.
func hasJobs(script *syntax.File) (found bool) {
	syntax.Walk(script, func(node syntax.Node) bool {
		switch node := node.(type) {
		case *syntax.ProcSubst:
			found = true
		case *syntax.Stmt:
			found = found || node.Background
		}
		return !found
	})

	return found
}

func isPipe(cmd *syntax.BinaryCmd) bool { return (cmd.Op == syntax.Pipe) || (cmd.Op == syntax.PipeAll) }

// markLast marks the commands after which nothing is left to do.
func markLast(statements []*syntax.Stmt) {
	if len(statements) == 0 {
		return
	}

	last := statements[len(statements)-1]
	if last.Negated {
		return
	}

	switch cmd := last.Cmd.(type) {
	case *syntax.CallExpr:
		if len(cmd.Args) > 0 {
			mark(cmd, lastMark)
		}
	case *syntax.Block:
		markLast(cmd.Stmts)
	case *syntax.BinaryCmd:
		if !isPipe(cmd) {
			markLast([]*syntax.Stmt{cmd.Y})
		}
	case *syntax.IfClause:
		for branch := cmd; branch != nil; branch = branch.Else {
			markLast(branch.Then)
		}
	case *syntax.CaseClause:
		for _, item := range cmd.Items {
			if item.Op == syntax.Break {
				markLast(item.Stmts)
			}
		}
	}
}

// mark keeps the line and the column, for messages.
func mark(call *syntax.CallExpr, offset uint) {
	first := call.Args[0].Parts[0]
	pos := syntax.NewPos(offset, first.Pos().Line(), first.Pos().Col())

	switch first := first.(type) {
	case *syntax.Lit:
		first.ValuePos = pos
	case *syntax.SglQuoted:
		first.Left = pos
	case *syntax.DblQuoted:
		first.Left = pos
	case *syntax.ParamExp:
		first.Dollar = pos
	case *syntax.CmdSubst:
		first.Left = pos
	}
}

// replaceShell executes a program in this process. It returns nil if the program has to run as a child
// instead, and then has changed nothing that a child would notice.
func replaceShell(call interp.HandlerContext, args []string) error {
	path, err := interp.LookPathDir(call.Dir, call.Env, args[0])
	if err != nil {
		return nil // the attempt to start a child reports it
	}

	files, ok := standardFiles(call)
	if !ok || !isExecutableFormat(path) {
		return nil
	}

	if err := errors.Join(os.Chdir(call.Dir), redirect(files)); err != nil {
		return err
	}
	return syscall.Exec(path, args, exported(call.Env))
}

// standardFiles returns a command's input, output and error, if they work without the shell.
func standardFiles(call interp.HandlerContext) (files []*os.File, ok bool) {
	for _, stream := range []any{call.Stdin, call.Stdout, call.Stderr} {
		f, isFile := stream.(*os.File)
		if !isFile || (f == nil) {
			return nil, false
		}
		files = append(files, f)
	}

	// A goroutine writes a here-document into its pipe.
	info, err := files[0].Stat()
	needsShell := (err != nil) || ((files[0] != os.Stdin) && (info.Mode()&fs.ModeNamedPipe != 0))

	return files, !needsShell
}

// isExecutableFormat is false for a script without #!, which the kernel refuses and the interpreter runs.
func isExecutableFormat(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return true // a program need not be readable
	}
	defer f.Close()

	var start [2]byte
	_, err = f.Read(start[:])

	return (err == nil) && slices.Contains([]string{"#!", "\x7fE"}, string(start[:]))
}

// redirect makes the files descriptors 0, 1 and 2. It copies all first, since one may be another's target.
func redirect(files []*os.File) error {
	var copies []int
	for _, f := range files {
		fd, err := unix.FcntlInt(f.Fd(), unix.F_DUPFD_CLOEXEC, len(files))
		if err != nil {
			return err
		}
		copies = append(copies, fd)
	}

	for target, fd := range copies {
		if err := unix.Dup2(fd, target); err != nil {
			return err
		}
	}

	return nil
}

// exported returns a program's environment. Each also yields the values that an inner scope hides.
func exported(env expand.Environ) (pairs []string) {
	for name := range env.Each {
		if v := env.Get(name); v.IsSet() && v.Exported && (v.Kind == expand.String) {
			pairs = append(pairs, name+"="+v.String())
		}
	}

	slices.Sort(pairs)
	return slices.Compact(pairs)
}
