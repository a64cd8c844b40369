//go:build mutants

package sim

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/internal/mutant"
)

// crashVariable is the environment variable that names the crash point.
const crashVariable = "KINDRED_CRASH_POINT"

// mutantsTried limits the seeds tried to catch a mutant, and pointsTried is the minimum number run for a crash point.
// The hardest mutants are caught by one eligible seed in ten.
const mutantsTried, pointsTried = 200, 4

// crashAtPoints crashes nodes, at random, when they reach the point that the environment names.
func (w *harness) crashAtPoints() {
	point := mutant.Point(os.Getenv(crashVariable))
	if point == "" {
		return
	}
	var mu sync.Mutex // guards rng
	rng := rand.New(rand.NewPCG(w.plan.seed, 2))
	oneIn := 300
	if point == mutant.AmidHandoff || point == mutant.AfterForget {
		oneIn = 2
	}
	mutant.OnReach(func(p mutant.Point, store uint64) {
		if p != point || w.now() > w.plan.safety {
			return
		}
		mu.Lock()
		strikes, percent := rng.IntN(oneIn) == 0, pick(rng, 0, 50, 100)
		if point == mutant.AfterForget {
			percent = 0 // it must not depend on unsynced data
		}
		mu.Unlock()
		m := w.byStore(store)
		if strikes && m != nil && (w.plan.sync == engine.SyncAlways || w.plan.mayBeDestroyed(m.index)) {
			w.crashHere(m, percent, p)
		}
	})
}

// mayBeDestroyed reports whether the plan may destroy a node's store.
func (p *plan) mayBeDestroyed(node int) bool { return slices.Contains(p.destructible, node) }

func (w *harness) byStore(store uint64) *member {
	for _, m := range w.members {
		if r := m.running(); r != nil && uint64(r.store.Node()) == store {
			return m
		}
	}
	return nil
}

// crashHere crashes a node on the goroutine that reached the point, which continues as part of a dead process. It does
// nothing if another fault holds the node.
func (w *harness) crashHere(m *member, percent int, p mutant.Point) {
	select {
	case m.held <- struct{}{}:
	default:
		return
	}
	r := m.running()
	if r == nil {
		<-m.held
		return
	}
	m.current.Store(nil)
	close(r.died)
	w.c.Sever(m.index, percent)
	fmt.Printf("  %9s node %d crashes at %s\n", w.now(), m.index, p)
	w.injecting.Go(func() {
		_ = r.node.Close()
		time.Sleep(300 * time.Millisecond) // downtime
		w.start(m)
		<-m.held
	})
}

// shapeVariable is the environment variable that names the mutant for which the plan is adjusted.
const shapeVariable = "KINDRED_SHAPE"

// shape adjusts a plan so that it can expose a mutant.
func shape(p *plan) {
	if m := mutations[os.Getenv(shapeVariable)]; m.shape != nil {
		m.shape(p)
	}
}

// TestMutants enables each mutant in turn. Some seed within mutantsTried must catch it, and must pass without it.
func TestMutants(t *testing.T) {
	for name, m := range mutations {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for seed, tried := uint64(1), 0; tried < mutantsTried; seed++ {
				if !m.promising(drawPlan(seed, shortRun)) {
					continue
				}
				tried++
				out, err := m.run(seed, "KINDRED_MUTANT="+name, shapeVariable+"="+name,
					crashVariable+"="+string(m.point))
				if err == nil {
					continue
				}
				if !strings.Contains(string(out), "BROKEN") {
					t.Fatalf("seed %d ended otherwise: %v\n%s", seed, err, out)
				}
				_, what, _ := strings.Cut(string(out), "BROKEN")
				what, _, _ = strings.Cut(what, "\n")
				t.Logf("caught by seed %d:%s", seed, what)
				if out, err := m.run(seed, shapeVariable+"="+name, crashVariable+"="+string(m.point)); err != nil {
					t.Errorf("seed %d fails with the rule kept: %v\n%s", seed, err, out)
				}
				return
			}
			t.Errorf("not caught by %d seeds", mutantsTried)
		})
	}
}

// TestCrashPoints crashes nodes at each point, and checks that the invariants hold and that each point is reached.
func TestCrashPoints(t *testing.T) {
	for _, point := range []mutant.Point{
		mutant.BeforeCommit, mutant.AfterCommit, mutant.BeforeAcknowledgement,
		mutant.AfterAcknowledgement, mutant.AmidHandoff,
		mutant.AfterForget,
	} {
		t.Run(string(point), func(t *testing.T) {
			t.Parallel()
			hits := 0
			for seed := uint64(1); seed <= pointsTried || hits == 0 && seed <= mutantsTried; seed++ {
				out, err := runSeed(seed, true, crashVariable+"="+string(point))
				if err != nil {
					t.Errorf("seed %d: %v\n%s", seed, err, out)
				}
				hits += strings.Count(string(out), "crashes at "+string(point))
			}
			if hits == 0 {
				t.Error("the point was never reached")
			}
			t.Logf("%d crashes", hits)
		})
	}
}
