package redis

import (
	"slices"

	"github.com/kindredkv/kindred/resp/admin"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/connection"
	"github.com/kindredkv/kindred/resp/data"
	"github.com/kindredkv/kindred/resp/eval"
	"github.com/kindredkv/kindred/resp/transaction"
)

// Table returns the table of all commands.
func Table() *command.Table { return command.NewTable(families()) }

// families returns the rows of the table, grouped by command family.
func families() []command.Spec {
	return data.WithUndo(data.WithWatchRules(data.WithEvents(slices.Concat(
		connection.Specs(), transaction.Specs(), eval.Specs(), admin.ServerSpecs(),
		admin.ClusterSpecs(), admin.OwnSpecs(),
		data.StringSpecs(), data.BitmapSpecs(), data.HyperloglogSpecs(), data.HashSpecs(), data.SetSpecs(),
		data.ZsetSpecs(), data.GeoSpecs(),
		data.ListSpecs(), data.BlockSpecs(), data.StreamSpecs(), connection.PubsubSpecs(), []command.Spec{
			connection.MonitorSpec(),
		}, data.KeySpecs(), data.SortSpecs(), data.DumpSpecs(), data.SiblingSpecs(), data.InternalSpecs(),
		data.Redis8StreamSpecs(),
	))))
}
