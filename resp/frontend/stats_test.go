package frontend

import "testing"

func TestStatsFollowSubscriptionsAndWatches(t *testing.T) {
	s := NewServer(Options{Handler: newTester(), Limits: DefaultLimits()})
	a, b := &conn{}, &conn{}
	s.open(a, Cluster, "a", "")
	s.open(b, Cluster, "b", "")
	watch := func(c *conn, keys int) { c.Update(func() { c.Watched = make([]Watched, keys) }) }
	for i, step := range []struct {
		do   func()
		want [3]int64 // subscribers, watchers, watched keys
	}{
		{func() { a.SetSubscriptions(2, 1, 0) }, [3]int64{1, 0, 0}},
		{func() { b.SetSubscriptions(0, 0, 1) }, [3]int64{2, 0, 0}},
		{func() { a.SetSubscriptions(1, 0, 0) }, [3]int64{2, 0, 0}},
		{func() { watch(a, 3); watch(b, 1); watch(b, 2) }, [3]int64{2, 2, 5}},
		{func() { s.unregister(a) }, [3]int64{1, 1, 2}},
		{func() { watch(b, 0); b.SetSubscriptions(0, 0, 0) }, [3]int64{}},
	} {
		step.do()
		st := s.Stats()
		if got := [3]int64{st.Subscribers, st.Watchers, st.WatchedKeys}; got != step.want {
			t.Errorf("step %d: %v, want %v", i, got, step.want)
		}
	}
}
