package clustertest

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/disk/disktest"
)

// faultyDisk is a node's file system. It can lose unsynced data, fail, fill up, and be copied or corrupted.
type faultyDisk struct {
	disk.FS // mem, wrapped with fault injection
	mem     *disktest.Mem
	fault   atomic.Pointer[DiskFault]
	writes  atomic.Int64 // since the fault began
	syncs   atomic.Int64 // of the log

	delay, voteDelay atomic.Int64 // of syncs, each a time.Duration
}

// DiskFault describes an injected disk failure.
type DiskFault struct {
	Err error
	// After is how many writes still succeed.
	After int
	// Until, if not nil, blocks the later writes until it is closed. It needs real time: locks are held across them.
	Until <-chan struct{}
}

func newDisk() *faultyDisk { return diskOn(disktest.NewCrashable()) }

func diskOn(mem *disktest.Mem) *faultyDisk {
	d := &faultyDisk{mem: mem}
	d.FS = disktest.Refusing(mem, d.fail)
	return d
}

// fail is called before every operation. Creating a file always succeeds; only writes fail.
func (d *faultyDisk) fail(op disktest.Op) error {
	if disktest.SyncsLog(op) {
		d.syncs.Add(1)
		time.Sleep(time.Duration(d.delay.Load()))
	}
	f := d.fault.Load()
	if f == nil {
		return nil
	}
	if disktest.Writes(op) && d.writes.Add(1) > int64(f.After) {
		if f.Until != nil {
			<-f.Until
		}
		return f.Err
	}
	return nil
}

// crash returns the disk as a crash would leave it now, without the injected fault.
func (d *faultyDisk) crash(percent int) *faultyDisk {
	return diskOn(disktest.Crash(d.mem, percent, rand.New(rand.NewPCG(uint64(percent), 1))))
}

// Image is a copy of a disk.
type Image struct{ mem *disktest.Mem }

// Image copies a node's disk as a power failure would leave it now.
func (c *Cluster) Image(i int) Image { return Image{c.Nodes[i].disk.crash(0).mem} }

// Restore replaces the disk of a stopped node with an image, and takes ownership of the image.
func (c *Cluster) Restore(i int, image Image) { c.Nodes[i].disk = diskOn(image.mem) }

// Wipe gives a stopped node an empty disk. The node keeps its id.
func (c *Cluster) Wipe(i int) { c.Nodes[i].disk = newDisk() }

// Empty gives a stopped node an empty disk. It restarts as a member with an empty store.
func (c *Cluster) Empty(i int) { c.Nodes[i].disk = newDisk() }

// FailDisk injects a fault into a node's disk; nil removes it.
func (c *Cluster) FailDisk(i int, fault *DiskFault) {
	d := c.Nodes[i].disk
	d.writes.Store(0)
	d.fault.Store(fault)
}

// DelaySyncs makes each sync of a node's log take some time. It needs real time: locks are held across them.
func (c *Cluster) DelaySyncs(i int, by time.Duration) { c.Nodes[i].disk.delay.Store(int64(by)) }

// DelayVotes is DelaySyncs for only the syncs of votes. It works on fake time.
func (c *Cluster) DelayVotes(i int, by time.Duration) { c.Nodes[i].disk.voteDelay.Store(int64(by)) }

// voteStore is a node's store as its acceptors see it.
type voteStore struct {
	*engine.Store
	delay *atomic.Int64
}

func (s voteStore) Sync() error {
	time.Sleep(time.Duration(s.delay.Load()))
	return s.Store.Sync()
}

func (s voteStore) ObserveTime(t causal.Time) error {
	if t >= s.Lineage().Ceiling { // raising that takes a sync
		time.Sleep(time.Duration(s.delay.Load()))
	}
	return s.Store.ObserveTime(t)
}

// SetFree sets the free space that a node's 1 GB disk reports. The store notices when it starts, or within a second if
// the disk already reported its free space.
func (c *Cluster) SetFree(i int, bytes uint64) {
	c.Nodes[i].freeBytes = bytes
	disktest.SetFree(c.Nodes[i].disk.mem, bytes)
}

// Damage overwrites the beginning of the store files whose names have the prefix, and returns their number.
func (c *Cluster) Damage(i int, prefix string) int {
	fs := c.Nodes[i].disk.mem
	return c.files(i, prefix, func(name string) error {
		f, err := disktest.OpenFile(fs, name)
		if err != nil {
			return err
		}
		_, err = f.WriteAt([]byte(strings.Repeat("damaged\n", 8)), 0)
		return errors.Join(err, f.Sync(), f.Close())
	})
}

// Lose removes the store files whose names have the prefix, and returns their number.
func (c *Cluster) Lose(i int, prefix string) int {
	return c.files(i, prefix, c.Nodes[i].disk.mem.Remove)
}

// files calls do for each store file whose name has the prefix.
func (c *Cluster) files(i int, prefix string, do func(name string) error) (done int) {
	names, err := c.Nodes[i].disk.mem.List("/data")
	if err != nil {
		c.t.Fatal(err)
	}
	for _, name := range names {
		if strings.HasPrefix(name, prefix) {
			if err := do("/data/" + name); err != nil {
				c.t.Fatal(err)
			}
			done++
		}
	}
	return done
}

// FlipBit flips a bit in one of a node's data files and returns its location, or "" if it flipped none.
func (c *Cluster) FlipBit(i int, rng *rand.Rand) string {
	fs := c.Nodes[i].disk.mem
	names, err := fs.List("/data")
	if err != nil {
		return ""
	}
	var files []string
	for _, name := range names {
		if strings.HasSuffix(name, ".sst") || strings.HasSuffix(name, ".wal") {
			files = append(files, "/data/"+name)
		}
	}
	if len(files) == 0 {
		return ""
	}
	name := files[rng.IntN(len(files))]
	f, err := disktest.OpenFile(fs, name)
	if err != nil {
		return ""
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil || info.Size() == 0 {
		return ""
	}
	at, b := rng.Int64N(info.Size()), []byte{0}
	if _, err := f.ReadAt(b, at); err != nil {
		return ""
	}
	b[0] ^= 1 << rng.IntN(8)
	if _, err := f.WriteAt(b, at); err != nil {
		return ""
	}
	_ = f.Sync()
	return fmt.Sprintf("%s at byte %d", name, at)
}
