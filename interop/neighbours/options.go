package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
)

// build is what a case runs on.
type build struct {
	name   string
	binary string
	files  string // its production files; "" for Valkey
}

func (b build) isValkey() bool { return b.files == "" }

type options struct {
	candidate build
	release   build
	valkey    build

	firstSeed uint64
	count     int
	only      string // a kind of neighbour
	dir       string
}

func parseOptions(args []string, out io.Writer) (*options, error) {
	o := &options{candidate: build{name: "new"}, valkey: build{name: "Valkey"}}
	flags := flag.NewFlagSet("neighbours", flag.ContinueOnError)
	flags.SetOutput(out)

	flags.StringVar(&o.candidate.binary, "ringcache", "bin/ringcache", "the executable of the new build")
	flags.StringVar(&o.candidate.files, "files", "deploy/production", "the folder with its production files")
	flags.StringVar(&o.valkey.binary, "valkey", "valkey-server", "the executable of Valkey")
	flags.Uint64Var(&o.firstSeed, "seed", 0, "the seed of the first case; the others follow it (default: a new one)")
	flags.IntVar(&o.count, "cases", 20, "how many cases")
	flags.StringVar(&o.only, "only", "", "skip the seeds that draw another neighbour than this: "+strings.Join(kindNames(), ", "))
	flags.StringVar(&o.dir, "dir", "bin/neighbours", "where the logs of lost cases go, in a folder for each seed")
	flags.StringVar(&o.release.files, "release", "", "the folder with the last release's ringcache and its production files")

	if err := flags.Parse(args); err != nil {
		return nil, err
	}

	o.release.name = filepath.Base(o.release.files)
	o.release.binary = filepath.Join(o.release.files, "ringcache")
	if o.firstSeed == 0 {
		o.firstSeed = 1 + rand.Uint64N(1_000_000)
	}

	switch {
	case flags.NArg() > 0:
		return nil, fmt.Errorf("%q is no flag", flags.Arg(0))
	case o.release.files == "":
		return nil, errors.New("-release must name a folder; scripts/last-release.sh builds it")
	case o.candidate.files == "":
		return nil, errors.New("-files must name a folder")
	case o.count < 1:
		return nil, errors.New("-cases must be at least 1")
	case o.only != "" && !slices.Contains(kindNames(), o.only):
		return nil, fmt.Errorf("-only is %q; choose from %s", o.only, strings.Join(kindNames(), ", "))
	}

	return o, nil
}

func (o *options) cases() (all []drawnCase) {
	for seed := o.firstSeed; len(all) < o.count; seed++ {
		if c := drawCase(seed); o.only == "" || c.kind == o.only {
			all = append(all, c)
		}
	}

	return all
}

// builds are in the order of the table's columns.
func (o *options) builds() []build {
	return []build{o.candidate, o.release, o.valkey}
}
