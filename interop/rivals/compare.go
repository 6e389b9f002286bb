package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"slices"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/testkit/machines"
	"github.com/ringcache/ringcache/internal/testkit/published"
)

// runLimit ends the life of a cluster that is stuck, so that the others are still measured.
const runLimit = time.Hour

// comparer runs studies, and saves their results.
type comparer struct {
	ringcache string
	commit    string // of that executable
	valkey    string
	files     string
	trial     string // flags that override those of every study
	archive   archive
	progress  *log.Logger
}

func compare(ctx context.Context, args []string, stdout, stderr io.Writer) error {
	var known []string
	for _, s := range studies {
		known = append(known, s.name)
	}

	c := comparer{progress: log.New(stderr, "", log.Ltime)}
	flags := flag.NewFlagSet("rivals comparison", flag.ContinueOnError)
	flags.SetOutput(stderr)
	flags.StringVar(&c.ringcache, ringcache, "ringcache", "the executable of ring-cache")
	flags.StringVar(&c.valkey, valkey, "valkey-server", "the executable of Valkey")
	flags.StringVar(&c.files, "files", productionFiles, filesUsage)
	flags.StringVar(&c.archive.dir, "dir", "bin/comparison", "directory for results")
	list := flags.String("studies", policyStudy+","+tableStudy+","+pictureStudy, "a list of "+strings.Join(known, ", "))
	runs := flags.Int("runs", 1, "applications for each cluster; the study "+policyStudy+" has one")
	flags.StringVar(&c.trial, "trial", "", "flags that override those of every run, such as '-memory 64'; the manual does not accept such results")
	resume := flags.Bool("resume", false, "keep the saved runs of these studies, and make only those that are missing")
	if err := flags.Parse(args); err != nil {
		return err
	}
	if err := within("runs", *runs, 1, 99); err != nil {
		return err
	}

	chosen := strings.Split(*list, ",")
	for _, name := range slices.Concat(chosen, flags.Args()) {
		if !slices.Contains(known, name) || flags.NArg() > 0 {
			return fmt.Errorf("unexpected %q; -studies takes a list with commas, of %s", cmp.Or(flags.Arg(0), name), strings.Join(known, ", "))
		}
	}

	if err := published.MaySave(c.archive.dir); err != nil {
		return err
	}

	var err error
	if c.commit, err = builtFrom(c.ringcache); err != nil {
		return err
	}

	if err := machines.Isolate(ctx); err != nil {
		return err
	}

	var failures []error
	for _, s := range studies {
		if slices.Contains(chosen, s.name) && ctx.Err() == nil {
			failures = append(failures, c.study(ctx, s, *runs, *resume, stdout))
		}
	}

	return errors.Join(append(failures, ctx.Err())...)
}

// study lets the contenders take turns, so that a slow quarter of an hour does not hit one of them alone.
func (c comparer) study(ctx context.Context, s study, runs int, resume bool, stdout io.Writer) error {
	if !resume {
		if err := c.archive.clear(s); err != nil {
			return err
		}
	}

	if s.name == policyStudy { // all applications read their values by the same law
		runs = 1
	}

	var failures []error
	for seed := firstSeed; seed < firstSeed+runs; seed++ {
		for _, who := range s.contenders {
			if !c.archive.has(s, who, seed) && ctx.Err() == nil {
				failures = append(failures, c.measure(ctx, s, who, seed))
			}
		}
	}

	o, err := c.archive.load(s)
	if err == nil {
		o.print(stdout)
	}
	if err == nil && s.name == tableStudy {
		err = o.checkFair()
	}

	return errors.Join(append(failures, err)...)
}

func (c comparer) measure(ctx context.Context, s study, who contender, seed int) error {
	args := append(s.args(who, seed), "-ringcache", c.ringcache, "-valkey", c.valkey, "-files", c.files)
	if who.betterPolicy {
		policy, err := c.betterPolicy()
		if err != nil {
			return err
		}
		args = append(args, "-valkey-policy", policy)
	}

	o, err := parseOptions(append(args, strings.Fields(c.trial)...), c.progress.Writer())
	if err != nil {
		return err
	}
	o.offer = c.firstOffer(s, seed)

	bounded, cancel := context.WithTimeout(ctx, runLimit)
	defer cancel()

	c.progress.Printf("%s, seed %d: %s", s.name, seed, who.title)
	r, err := o.run(bounded, o.settings[0], who.product, c.progress)
	if r == nil || ctx.Err() != nil {
		return err
	}

	r.Commit = c.commit

	// A run that failed is a result too.
	return errors.Join(err, c.archive.save(s, who, r))
}

// firstOffer is the flood that the first contender got, which the others get too; 0 if there was none.
func (c comparer) firstOffer(s study, seed int) float64 {
	first, err := readResult(c.archive.path(s, s.contenders[0].name, seed))
	if err != nil {
		return 0
	}

	for _, p := range first.Periods {
		if p.Overload != nil {
			return p.Overload.Offered
		}
	}

	return 0
}

func (c comparer) betterPolicy() (policy string, err error) {
	fewest := 0.0
	for _, who := range studies[0].contenders {
		r, err := readResult(c.archive.path(studies[0], who.name, firstSeed))
		if err != nil {
			return "", fmt.Errorf("choosing Valkey's policy: %w; add policies to -studies", err)
		}

		for _, loads := range meanLoads.in([]*result{r}, peaceBefore) {
			if policy == "" || loads < fewest {
				policy = r.Setting.ValkeyPolicy
				fewest = loads
			}
		}
	}

	if policy == "" {
		return "", errors.New("choosing Valkey's policy: the study policies has failed")
	}

	return policy, nil
}
