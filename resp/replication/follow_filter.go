package replication

import (
	"bytes"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
)

// classified holds the commands of a unit, grouped by how they are handled.
type classified struct {
	data     [][][]byte // change keys of the follower's slots, or functions
	messages [][][]byte // PUBLISH and SPUBLISH
	flushes  bool       // some of data empty slots of a Redis Cluster
	wantsAck bool
}

// classify groups the commands of a unit. It drops those on keys of other slots and those about the source itself.
func classify(table *command.Table, slots slotRanges, commands [][][]byte) (out classified) {
	for _, args := range commands {
		_, flushes := flushedSlots(slots, args)
		switch name := args[0]; {
		case flushes:
			out.data, out.flushes = append(out.data, args), true
		case command.EqualFold(name, "ping"), isCluster(args, "setslot"), isCluster(args, "syncslots"):
		case command.EqualFold(name, "replconf"):
			out.wantsAck = true
		case command.EqualFold(name, "publish"), command.EqualFold(name, "spublish"):
			out.messages = append(out.messages, args)
		default:
			args = Rewrite(args) // for its keys to be found
			if slots == nil || inSlots(table, slots, args) {
				out.data = append(out.data, args)
			}
		}
	}
	isData := func(args [][]byte) bool { return !command.EqualFold(args[0], "select") }
	if !slices.ContainsFunc(out.data, isData) {
		out.data = nil
	}
	return out
}

func isCluster(args [][]byte, subcommand string) bool {
	return len(args) > 1 && command.EqualFold(args[0], "cluster") && command.EqualFold(args[1], subcommand)
}

// inSlots reports whether a command has no keys, or its keys are in the slots. In a Redis Cluster they share one.
func inSlots(table *command.Table, slots slotRanges, args [][]byte) bool {
	spec := table.Find(args)
	if spec == nil {
		return true
	}
	positions := spec.KeyPositions(args)
	return len(positions) == 0 || slots.hasKey(args[positions[0]])
}

var allSlots = slotRanges{{0, object.Slots - 1}}

// flushedSlots are those of a master's slots that a command empties. ok is false for other commands, and for FLUSHALL
// and FLUSHDB if own is nil, since these can then run as they are.
func flushedSlots(own slotRanges, args [][]byte) (slots slotRanges, ok bool) {
	partial := own != nil
	if !partial {
		own = allSlots
	}
	switch name := args[0]; {
	case command.EqualFold(name, "flushall"), command.EqualFold(name, "flushdb"):
		return own, partial
	case isCluster(args, "flushslot") && len(args) > 2:
		return own.common(pairs([][]byte{args[2], args[2]})), true
	case command.EqualFold(name, "sflush"):
		return own.common(pairs(args[1:])), true
	case command.EqualFold(name, "trimslots") && len(args) > 3: // TRIMSLOTS RANGES count first last ...
		return own.common(pairs(args[3:])), true
	default:
		return nil, false
	}
}

// pairs reads ranges of slots up to the first word that is no number.
func pairs(args [][]byte) (list slotRanges) {
	for ; len(args) >= 2; args = args[2:] {
		slots, ok := parseRange(string(bytes.Join(args[:2], []byte("-"))))
		if !ok {
			break
		}
		list = append(list, slots)
	}
	return list
}

// helloChannel is where Sentinels announce their master, every two seconds. The messages reach replicas.
const helloChannel = "__sentinel__:hello"

// sentinels has the latest announcement for each name of a master.
type sentinels map[string]announcement

type announcement struct {
	address string
	epoch   uint64
}

// hello handles a message: host, port, id and epoch of a Sentinel, then name, host, port and epoch of its master. It
// returns the master's address if a failover has changed it. A first message shows a failover by naming a replica.
func (s sentinels) hello(message string, replicas []string) (moved string) {
	parts := strings.Split(message, ",")
	if len(parts) != 8 {
		return ""
	}
	epoch, err := strconv.ParseUint(parts[7], 10, 64)
	before, known := s[parts[4]]
	if err != nil || (known && epoch <= before.epoch) || (!known && len(s) >= maxSentinelNames) {
		return ""
	}
	address := net.JoinHostPort(parts[5], parts[6])
	s[parts[4]] = announcement{address, epoch}
	if address == before.address || (!known && !slices.Contains(replicas, address)) {
		return ""
	}
	return address
}

const maxSentinelNames = 16
