package membership

import "testing"

// A node of an older version passes records on without the fields that it does not know.
func TestCompleteRecordWinsOverItsStrippedCopy(t *testing.T) {
	stripped := record(1)
	complete := stripped
	complete.Started, complete.Announced = 1, Announced{ClusterPort: 7}
	for _, order := range [][]Record{{stripped, complete}, {complete, stripped}} {
		decoded, err := Decode(Encode(order))
		records := Records{}
		if records.Merge(decoded); err != nil || records[complete.ID] != complete {
			t.Errorf("kept is %+v: %v", records[complete.ID], err)
		}
	}
}
