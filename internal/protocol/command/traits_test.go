package command

import (
	"slices"
	"testing"
)

// faultOfTraits says why a row's traits do not fit the rest of it, or returns "".
func faultOfTraits(c *Command) string {
	const writing = ByArguments | Deletes | Invalidates | ChangesTTL | Marks | Adds | Replaces | Counts | Amends

	switch {
	case c.TakesKeys() != (c.Traits != 0):
		return "a command has Traits exactly if it takes keys; choose from traits.go"
	case c.TakesKeys() && c.Flags.Has(Write) != (c.Traits&writing != 0):
		return "the flag Write and a trait that writes go together"
	case c.TakesKeys() && (c.Group == "scripting") != (c.Traits == Script):
		return "scripts, and only they, have the trait Script and no other"
	case c.Traits&Deletes != 0 && c.Traits&Invalidates == 0:
		return "what Deletes also Invalidates"
	case c.Miss != NoMiss && c.Traits&(ReadsValue|Inspects) == 0:
		return "only a read has a Miss"
	}
	return ""
}

func TestEveryCommandWithKeysIsClassified(t *testing.T) {
	for id := None + 1; id < NumCommands; id++ {
		if fault := faultOfTraits(ByID(id)); fault != "" {
			t.Errorf("%s: %s", ByID(id).FullName(), fault)
		}
	}

	for _, traits := range []Trait{0, Inspects} {
		row := *ByID(Append)
		row.Traits = traits
		if faultOfTraits(&row) == "" {
			t.Errorf("a write with the traits %b passes", traits)
		}
	}
}

func TestCommandsThatCountKeys(t *testing.T) {
	for _, c := range All() {
		if c.CountsKeys() != slices.Contains([]ID{Del, Unlink, Exists, Touch}, c.ID) {
			t.Errorf("%s: CountsKeys is %v", c.Name, c.CountsKeys())
		}
	}
}
