package admin

import (
	"context"
	"fmt"

	"github.com/kindredkv/kindred/cluster/keyspace"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
)

// Facts returns the text of INFO and CLUSTER INFO for callers without a connection. It counts the keys of the slots
// that the node coordinates, so the counts of all nodes add up.
func Facts(ctx context.Context, h *command.Handler) string {
	r := &command.Request{
		Ctx: ctx, Handler: h, Session: &frontend.Session{Persona: frontend.Single}, Databases: h.Cluster.Databases(),
	}
	w := &infoWriter{r: r, h: h}
	for _, s := range infoSections {
		if s.name != "keyspace" && s.name != "kindred" {
			s.write(w)
		}
	}
	w.keyspace(keyspace.Own)
	w.section("Cluster Info")
	w.b.WriteString(clusterInfoText(h))
	return w.b.String()
}

// Latency is the latency histogram of a command.
type Latency struct {
	Command string
	Calls   uint64
	// Micros is the total time of all calls.
	Micros float64
	// Within maps a bound in microseconds to the number of calls that took at most that long.
	Within map[float64]uint64
}

// Latencies returns the histograms of the commands that have run, as in LATENCY HISTOGRAM.
func Latencies(h *command.Handler) (out []Latency) {
	for _, spec := range h.Table().All {
		s := &h.Stats.Commands[spec.ID]
		counts := cumulative(s)
		if len(counts) == 0 {
			continue
		}
		l := Latency{
			Command: spec.FullName(), Calls: uint64(counts[len(counts)-1].calls),
			Micros: float64(s.Nanos.Load()) / 1000, Within: map[float64]uint64{},
		}
		for _, c := range counts {
			l.Within[float64(c.micros)] = uint64(c.calls)
		}
		out = append(out, l)
	}
	return out
}

// database writes the line of a database in the section Keyspace.
func (w *infoWriter) database(db int, n keyspace.KeyCount) {
	w.field(fmt.Sprintf("db%d", db), fmt.Sprintf("keys=%d,expires=%d,avg_ttl=0,subexpiry=%d",
		n.Keys, min(n.Expiring, n.Keys), min(n.ExpiringFields, n.Keys)))
}
