package replycode

import (
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

func TestOnlyAServersOwnWordsRepeatAScript(t *testing.T) {
	for text, want := range map[string]struct{ afterSet, afterScript Verdict }{
		"MOVED 3999 127.0.0.1:6381":                               {Moved, Moved},
		"ASK 3999 ::1:6381":                                       {Asked, Asked},
		"TRYAGAIN Multiple keys request during rehashing of slot": {TryAgain, TryAgain},
		"TRYAGAIN slot 5 is changing its owner; repeat":           {TryAgain, TryAgain},
		"LOADING Valkey is loading the dataset in memory":         {Loading, Loading},
		"CLUSTERDOWN Hash slot not served":                        {Down, Down},
		"MASTERDOWN Link with MASTER is down and so on":           {Down, Down},
		"RCNOTSERVING slot 5":                                     {Released, Released},
		"NOSCRIPT No matching script. Please use EVAL.":           {Rejected, Rejected},

		"TRYAGAIN later":         {TryAgain, MayHaveRun},
		"TRYAGAIN slot 5 booked": {TryAgain, MayHaveRun},
		"MOVED 2 rows":           {Moved, MayHaveRun},
		"RCNOTSERVING lunch":     {Released, MayHaveRun},
		"NOSCRIPT for this play": {Rejected, MayHaveRun},
		"READONLY You can't write against a read only replica. script: ab12, on @user_script:1.": {Down, MayHaveRun},

		"ERR syntax error": {MayHaveRun, MayHaveRun},
		"":                 {MayHaveRun, MayHaveRun},
	} {
		for name, want := range map[string]Verdict{"SET": want.afterSet, "evalsha": want.afterScript, "EVAL_RO": want.afterScript, "FCALL": want.afterScript} {
			if got := Classify(command.Lookup([]byte(name)), text); got != want {
				t.Errorf("%q after %s: verdict %d, want %d", text, name, got, want)
			}
		}

		w := resp.Writer{Proto: 3}
		w.Simple("an earlier reply")
		start := len(w.Buf)
		w.Error(text)
		Disarm(&w, start)
		sent := string(w.Buf[start+1 : len(w.Buf)-2])
		if Classify(nil, sent).Repeatable() || (sent != text) != want.afterScript.Repeatable() {
			t.Errorf("a script's %q is sent as %q", text, sent)
		}
	}
}
