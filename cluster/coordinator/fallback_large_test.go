package coordinator

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/engine"
)

func TestRequiredHintsAddNoDebtToAnEmptyBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := standalone(t)
		c.hintBudget.Spend(hintedPerSecond)
		spare, required := c.hintOf(&engine.Change{}, hintSpare), c.hintOf(&engine.Change{}, hintRequired)
		if owed := c.hintBudget.Owed(); spare != nil || required == nil || owed != time.Second {
			t.Errorf("the spare hint is %q, the required one %q, and the debt %s", spare, required, owed)
		}
	})
}
