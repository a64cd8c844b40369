package cli

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/kindredkv/kindred/resp/replication"
)

// Replayer replays Redis files into a store in an empty directory, and returns the name of an RDB file there with the
// result.
type Replayer func(
	stop context.Context, from *replication.FileReader, dir string, events replication.Events,
) (string, error)

// prepare validates a set before anything is written, and replays a set that has commands. It reports on standard error
// which files of a directory were chosen, and which keys will be skipped.
func (i *importing) prepare() error {
	node, err := i.connect() // a wrong address is reported before a large file is read
	if err != nil {
		return err
	}
	node.close()
	summary, err := i.open(i.result.File)
	if err != nil {
		return err
	}
	i.result.Modules = summary.Skipped
	for _, key := range summary.SkippedKeys {
		fmt.Fprintf(os.Stderr, "%s: %v, and is left out\n", i.result.File, key)
	}
	if summary.HasCommands {
		if summary, err = i.replay(); err != nil {
			return err
		}
	}
	return i.checkDatabase(summary.Database)
}

// replay runs the set's commands in a temporary store, and replaces the set with an RDB file of the result. Run in the
// cluster, they would see and change keys that the files do not have.
func (i *importing) replay() (*replication.Summary, error) {
	// so that the directory is removed
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	dir, err := os.MkdirTemp("", "kindred-import-")
	if err != nil {
		return nil, fmt.Errorf("%w: TMPDIR names the directory in which commands are replayed", err)
	}
	defer func() { _ = os.RemoveAll(dir) }() // the reader keeps its file open
	began, watched := time.Now(), watchProgress(i.result.File, i.set.Bytes, i.reader, &i.result)
	watched.name = "replaying " + watched.name
	name, err := i.replayer(ctx, i.reader, dir, replication.Events{
		Waits: i.waits,
		Refused: func(u *replication.Unit, failure string) {
			i.mu.Lock()
			defer i.mu.Unlock()
			i.result.refuse(u, failure)
		},
		Read: func(*replication.Unit) {
			if i.reader.Commands() {
				i.result.Commands++
			}
			watched.update()
		},
	})
	watched.end()
	if err != nil {
		return nil, fmt.Errorf("replay %s in %s: %w", i.result.File, dir, err)
	}
	i.result.Cut, i.result.Seconds = i.reader.Cut, time.Since(began).Seconds()
	return i.open(name)
}

// open finds the files for a name, makes them the set to import, and verifies them.
func (i *importing) open(name string) (*replication.Summary, error) {
	set, err := replication.FindFiles(name)
	if err != nil {
		return nil, err
	}
	if set.Choice != "" {
		fmt.Fprintf(os.Stderr, "%s: importing %s\n", name, set.Choice)
	}
	i.close()
	reader := set.Open()
	i.set, i.reader = set, reader
	var read importResult
	watched := watchProgress(name, set.Bytes, reader, &read)
	watched.name = "verifying " + watched.name
	summary, err := reader.Verify(func() error {
		if reader.Commands() {
			read.Commands++
		} else {
			read.Keys++
		}
		watched.update()
		return nil
	})
	watched.end()
	return summary, err
}

func (c *ImportCommand) checkDatabase(db int) error {
	node, err := c.connect()
	if err != nil {
		return err
	}
	defer node.close()
	if _, err := node.do("SELECT", db); err != nil {
		return fmt.Errorf("database %d: %w. The directive databases sets their number", db, err)
	}
	return nil
}
