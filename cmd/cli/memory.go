package cli

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringcache/ringcache/internal/ops/controlclient"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

func newClusterMemory() *cobra.Command {
	return query(&cobra.Command{
		Use: "memory", Short: "Say what more or less memory would do to the hit ratio", Args: cobra.NoArgs,
		Example: "  ringcache cluster memory --addr 127.0.0.1:7001",
		Long: `Show the miss-ratio curve: how many of the reads of the last 10 to 20 minutes would
have missed if every node had between a quarter and four times its memory. Nodes
estimate it from a sample of the keys. Below it is what compression saves, or would
gain in a full cluster, and what else takes memory on each node.
See docs/operate/sizing.md#the-miss-ratio-curve.`,
	}, askMemory, memoryReportText)
}

type memoryReport struct {
	controlapi.Sizing
	Compression *controlapi.Compression `json:"compression,omitempty"`
}

func askMemory(ctx context.Context, c *controlclient.Client, _ []string) (m memoryReport, err error) {
	if m.Sizing, err = controlclient.Get[controlapi.Sizing](ctx, c, "MEMORY"); err != nil {
		return m, err
	}

	// A user without the right to this question still gets the curve.
	if compression, err := controlclient.Get[controlapi.Compression](ctx, c, "COMPRESSION"); err == nil {
		m.Compression = &compression
	}
	return m, nil
}

func memoryReportText(w io.Writer, m memoryReport) {
	sizingTable(w, m.Sizing)
	if m.Compression != nil {
		savingText(w, *m.Compression)
	}
	bookingTable(w, m.Nodes)
}

func bookingTable(w io.Writer, nodes []controlapi.NodeCurve) {
	head := "\nNODE\tTAKEN FROM MAX-MEMORY\tMEMORY OTHER THAN ENTRIES\n"
	for _, n := range nodes {
		var parts []string
		for _, b := range n.Booked {
			if b.Bytes > 0 {
				parts = append(parts, b.Purpose+" "+bytesText(b.Bytes))
			}
		}

		if len(parts) > 0 {
			fmt.Fprintf(w, "%s%s\t%s\t%s\n", head, n.Addr, bytesText(n.Outside), strings.Join(parts, ", "))
			head = ""
		}
	}
}

func sizingTable(w io.Writer, s controlapi.Sizing) {
	if len(s.Silent) > 0 {
		defer fmt.Fprintf(w, "\nNot counted, since they gave no curve: %s\n", strings.Join(s.Silent, ", "))
	}
	if len(s.Points) == 0 {
		fmt.Fprintln(w, "Nothing was read lately, so there is no curve.")
		return
	}
	now := controlapi.PointAt(s.Points, 1)
	if now.Memory == 0 {
		fmt.Fprintf(w, "No node has a memory limit, so nothing is evicted. The hit ratio is %s.\n", ratioText(now.HitRatio))
		return
	}
	fmt.Fprintln(w, "MEMORY\tIN ALL\tHIT RATIO\tMISSES/S\tDATABASE")
	for _, p := range s.Points {
		fmt.Fprintf(w, "%g x\t%s\t%s\t%.1f\t%s\n", p.Factor, bytesText(p.Memory), ratioText(p.HitRatio), p.MissesPerSecond, loadChange(now, p))
	}
	fmt.Fprintln(w, "\nNODE\tLIMIT\tAT HALF\tNOW\tAT TWICE\tREADS\tIN\tSAMPLED KEYS")
	for _, n := range s.Nodes {
		at := func(factor float64) string {
			if n.Reads == 0 {
				return "-"
			}
			return ratioText(controlapi.PointAt(n.Points, factor).HitRatio)
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%d\t%s\t%d\n", n.Addr, bytesText(controlapi.PointAt(n.Points, 1).Memory), at(0.5), at(1), at(2),
			n.Reads, (time.Duration(n.CoversMS) * time.Millisecond).Round(time.Second), n.SampledKeys)
	}
}

func ratioText(ratio float64) string { return fmt.Sprintf("%.1f%%", 100*ratio) }

// loadChange says how the misses at a point of the curve compare with the present ones.
func loadChange(now, then controlapi.CurvePoint) string {
	switch {
	case then.Factor == 1:
		return "as measured"
	case then.MissesPerSecond == now.MissesPerSecond:
		return "the same"
	case now.MissesPerSecond == 0:
		return "none now"
	}
	return fmt.Sprintf("%+.0f%%", 100*(then.MissesPerSecond/now.MissesPerSecond-1))
}
