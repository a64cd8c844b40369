package apply

import (
	"github.com/kindredkv/kindred/engine/txn"
	"github.com/kindredkv/kindred/internal/mem"
)

// maxDeviceReads is the number of batches that wait for the device on goroutines of their own. Further ones wait on
// their callers', which slows these down.
const maxDeviceReads = 32

// offload runs reads from the device where clients with cached keys do not wait for them, or reports false.
func (all *Views) offload(read func()) bool {
	select {
	case all.device <- struct{}{}:
	default:
		return false
	}
	all.running.Go(func() {
		defer func() { <-all.device }()
		mem.GrowStack()
		read()
	})
	return true
}

// EndOffloading waits for the offloaded reads, whose callbacks may submit tasks. Later reads stay with their callers.
func (all *Views) EndOffloading() {
	for range maxDeviceReads {
		all.device <- struct{}{}
	}
}

// NeedsDevice reports whether LookUp is likely to wait for the device.
func (v *View) NeedsDevice() bool {
	return v.all.base.DB.UsesDevice() && v.runner.Prefetch().HasCold(v.all.base.DB)
}

// LookUpOrWait is LookUp, and returns true, unless it needs the device. Then done is called afterwards.
func (v *View) LookUpOrWait(done func()) bool {
	if v.NeedsDevice() && v.all.offload(func() { v.LookUp(); done() }) {
		return false
	}
	v.LookUp()
	return true
}

// dryRuns returns those of reads, or nil if none is likely to need the device.
func (v *View) dryRuns(reads ...read) *txn.DryRuns {
	dry := v.runner.DryRuns()
	if dry == nil {
		return nil
	}
	for _, r := range reads {
		for _, t := range r.tasks {
			dry.AddFunc(t.Func)
		}
	}
	if dry.Len() == 0 {
		return nil
	}
	return dry
}
