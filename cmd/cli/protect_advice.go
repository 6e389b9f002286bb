package cli

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/ops/diagnose"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

const rereadsText = "Its loaders read a key twice before they load it, so under collapse each would wait for itself."

// adviceText ends the sentence about a prefix with its rule, or with why it gets none.
func adviceText(w io.Writer, row controlapi.LoadedPrefix) {
	fmt.Fprintln(w)
	switch row.Withheld {
	case controlapi.WithheldOthers:
		fmt.Fprintln(w, "No rule is offered, because it would cover these keys. Give the loaded ones a prefix of their own.")
		otherKeysText(w, row.Others)
	case controlapi.WithheldTooWide:
		fmt.Fprintln(w, "No rule is offered, because it might cover the whole application. Give these keys a prefix of their own.")
	case controlapi.WithheldUnchecked:
		fmt.Fprintln(w, "No rule is offered while a member is silent, and cannot say what else it would cover.")
	case controlapi.WithheldRereads:
		fmt.Fprintln(w, rereadsText, "Remove the first read.")
	}

	if row.Advice != "" {
		suggest(w, "  ", "ringcache protect rule set", row.Advice)
		timeoutText(w, row.TimeoutMS)
	}
}

func timeoutText(w io.Writer, ms int64) {
	if ms > 0 {
		fmt.Fprintf(w, "Under this rule, clients need a read timeout of at least %v.\n", time.Duration(ms)*time.Millisecond)
	}
}

func otherKeysText(w io.Writer, others []controlapi.OtherKeys) {
	uses := map[string]string{
		controlapi.UseCounter:   "looks like a counter",
		controlapi.UseLock:      "looks like a lock",
		controlapi.UseLogin:     "looks like a login",
		controlapi.UseRewritten: "is rewritten without a miss, like a login",
		controlapi.UseStored:    "was not seen to be loaded",
	}
	for _, other := range others {
		fmt.Fprintf(w, "  %s\t%s\n", other.Keys, cmp.Or(uses[other.Use], other.Use))
	}
}

// trialCautions says what a rule needs, and what it may harm.
func trialCautions(w io.Writer, t controlapi.ProtectTrial) {
	timeoutText(w, t.TimeoutMS)
	if t.Rereads {
		fmt.Fprintln(w, rereadsText)
	}
	if len(t.Others) > 0 {
		fmt.Fprintln(w, "It would also cover:")
		otherKeysText(w, t.Others)
	}
	gracedText(w, t.Graced)
	if len(t.Ungraced) > 0 {
		fmt.Fprintf(w, "These keys would get no grace:\n  %s\n", strings.Join(t.Ungraced, "\n  "))
	}
	if t.Unlisted > 0 {
		fmt.Fprintf(w, "These lists leave out %d more. Try a longer prefix to see them.\n", t.Unlisted)
	}
	if len(t.Unchecked) > 0 {
		fmt.Fprintf(w, "What else it would cover is not fully known: no answer from %s.\n", strings.Join(t.Unchecked, ", "))
	}
}

func protectTroubleText(w io.Writer, p controlapi.Protection) {
	for _, f := range diagnose.OfProtectionTrouble(&p, "") {
		troubleText(w, f)
		if f.Rule == "protect-grace" { // the steps of the others lead to this table
			troubleSteps(w, f)
		}
	}
}

// databaseTroubleText prints the findings that are about no single rule. The table of rules has the others.
func databaseTroubleText(w io.Writer, p controlapi.Protection) {
	for _, f := range diagnose.OfProtectionTrouble(&p, "") {
		switch f.Rule {
		case "missing-rows": // its step is this very command
			troubleText(w, f)
		case "outage", "slow-loads", "class-offer":
			troubleText(w, f)
			troubleSteps(w, f)
		}
	}
}

func troubleSteps(w io.Writer, f diagnose.Finding) {
	for _, step := range f.Steps {
		fmt.Fprintln(w, step.Text.EN)
		if step.Command != "" {
			suggest(w, "  ", strings.TrimSpace(step.Command), "")
		}
	}
}

func troubleText(w io.Writer, f diagnose.Finding) {
	fmt.Fprintf(w, "\n%s.\n", f.Title.EN)
	for _, detail := range f.Details {
		fmt.Fprintln(w, detail.EN)
	}
}

func pausedText(w io.Writer, r controlapi.ProtectRule) {
	switch r.Paused {
	case controlapi.PausedBatches:
		fmt.Fprintf(w, "\nReaders of %s do not wait at present: they load in batches, so waiting saves no query.\n", r.Keys)
	case controlapi.PausedInVain:
		fmt.Fprintf(w, "\nSome readers of %s do not wait at present, because such waits have been ending without a value.\n", r.Keys)
	}
}

func gracedText(w io.Writer, graced []controlapi.GracedKeys) {
	if len(graced) > 0 {
		fmt.Fprintln(w, "It would serve expired values of these keys. Exempt any whose TTL must hold:")
	}

	for _, g := range graced {
		use := "holds strings"
		if g.Unsure {
			use = "cannot be told from a login that is written once"
		}

		fmt.Fprintf(w, "  %s\t%s\n", g.Keys, use)
	}
}
