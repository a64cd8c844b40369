package coordinator

import "testing"

func TestARemainderOfAnEarlierProcessIsNotFound(t *testing.T) {
	var earlier, later remainders
	old, current := earlier.add(nil), later.add(nil)
	defer earlier.find(old).timer.Stop()
	defer later.find(current).timer.Stop()
	if later.find(old) != nil {
		t.Error("its id leads to the reply of another client")
	}
}
