package cli

import (
	"errors"
	"fmt"
	"os"

	"github.com/kindredkv/kindred/resp/files"
)

var errKeepWithCommands = errors.New("commands build on the keys that were there when they were written, " +
	"so --keep is for RDB files only: redis-server makes one of its data by BGSAVE")

// verify finds what would stop the import of a set, before anything is written. It tells on standard error which files
// of a directory were chosen, and which keys will be left out.
func (c *ImportCommand) verify(name string, set *files.Set, reader *files.Reader) error {
	if set.Choice != "" {
		fmt.Fprintf(os.Stderr, "%s: importing %s\n", name, set.Choice)
	}
	node, err := c.connect() // a wrong address is reported before a large file is read
	if err != nil {
		return err
	}
	node.close()
	var read importAnswer
	watched := watchProgress(name, set.Bytes, reader, &read)
	watched.name = "verifying " + watched.name
	summary, err := reader.Verify(func() error {
		if reader.Commands() {
			read.Commands++
		} else {
			read.Keys++
		}
		watched.look()
		return nil
	})
	watched.end()
	if err != nil {
		return err
	}
	if c.Keep && summary.HasCommands {
		return errKeepWithCommands
	}
	for _, key := range summary.SkippedKeys {
		fmt.Fprintf(os.Stderr, "%s: %v, and is left out\n", name, key)
	}
	return c.checkDatabase(summary.Database)
}

func (c *ImportCommand) checkDatabase(db int) error {
	node, err := c.connect()
	if err != nil {
		return err
	}
	defer node.close()
	if _, err := node.do("SELECT", db); err != nil {
		return fmt.Errorf("database %d: %w. The directive databases says how many there are", db, err)
	}
	return nil
}
