package clustertest

import (
	"os"
	"path/filepath"
	"testing"
)

// membersFile is the file of expected-members.
type membersFile struct {
	t    *testing.T
	path string
}

func newMembersFile(t *testing.T, text string) membersFile {
	f := membersFile{t, filepath.Join(t.TempDir(), "members")}
	f.set(text)

	return f
}

func (f membersFile) set(text string) {
	if err := os.WriteFile(f.path, []byte(text), 0o600); err != nil {
		f.t.Error(err)
	}
}

func TestPodThatStaysPendingWasAllIsWell(t *testing.T) {
	for name, test := range map[string]struct{ members, finding string }{
		"one is lacking":   {"3", "stopped"},
		"enough are left":  {"2", "ok"},
		"a file says so":   {"file:" + newMembersFile(t, "3\n").path, "stopped"},
		"a damaged file":   {"file:" + newMembersFile(t, "two").path, "stopped"},
		"there is no file": {"file:" + filepath.Join(t.TempDir(), "members"), "stopped"},
	} {
		t.Run(name, func(t *testing.T) {
			pods := &listing{names: "a b c"}

			expecting(t, test.members, pods, func(s watchedSim) {
				s.Stop("c")
				pods.set("a b")
				s.pass(62)
				s.wantRule("after a minute", test.finding)
			})
		})
	}
}

func TestExpectedMembersChangeWithoutARestart(t *testing.T) {
	file := newMembersFile(t, "3")
	pods := &listing{names: "a b c"}

	expecting(t, "file:"+file.path, pods, func(s watchedSim) {
		s.Stop("c")
		pods.set("a b")
		s.pass(62)
		s.wantRule("with three expected", "stopped")

		file.set("2")
		s.pass(10)
		s.wantRule("with two", "ok")

		file.set("3")
		s.pass(10)
		s.wantRule("with three again", "stopped")

		wantText(s.t, s.Do("b", "RING", "FORGET", "c:7001"), "OK")
		s.pass(10)
		s.wantRule("once it is forgotten", "ok")
	})
}

func TestRestartAfterAScaleInWarnsOnlyOfTheRestartedPod(t *testing.T) {
	pods := &listing{names: "a b c"}

	expecting(t, "2", pods, func(s watchedSim) {
		s.Stop("c")
		pods.set("a b")
		s.pass(62)

		s.Stop("b")
		pods.set("a")
		s.pass(50)
		s.wantRule("while it may be restarting", "ok")

		s.pass(12)
		s.wantRule("while it stays pending", "stopped")
		if absent := s.status().Absent; len(absent) != 2 || !absent[0].Unlisted || absent[1].Unlisted {
			s.t.Errorf("absent: %+v", absent)
		}
	})
}

func TestPendingPodIsWarnedOfAfterAnotherWasReplaced(t *testing.T) {
	pods := &listing{names: "a b c"}

	expecting(t, "3", pods, func(s watchedSim) {
		s.pass(70)
		s.Stop("c")
		pods.set("a b d")
		s.Add("d")
		s.pass(70)
		s.wantRule("after the replacement", "ok")

		s.Stop("b")
		pods.set("a d")
		s.pass(62)
		s.wantRule("while the next stays pending", "stopped")
	})
}

func TestPodThatNeverStartsIsWarnedOf(t *testing.T) {
	file := newMembersFile(t, "3")
	pods := &listing{names: "a b c"}

	expecting(t, "file:"+file.path, pods, func(s watchedSim) {
		s.pass(70)
		file.set("4")
		s.pass(50)
		s.wantRule("while it may be starting", "ok")

		s.pass(20)
		s.wantRule("after a minute", "too_few")

		pods.set("a b c d")
		s.Add("d")
		s.pass(30)
		s.wantRule("once it has joined", "ok")
	})
}
