package command

import "testing"

// Names of every length, with any one byte replaced, find what the map of names finds.
func TestShortNamesAgreeWithTheMap(t *testing.T) {
	var specs []Spec
	for n := 1; n <= 16; n++ {
		specs = append(specs, Spec{Name: "az.by_cx-dw0ev{`"[:n]}, Spec{Name: "zzzzzzzzzzzzzzzz"[:n]})
	}
	table := NewTable(specs)
	for _, spec := range specs {
		for i := range len(spec.Name) {
			name := []byte(spec.Name)
			for c := range 256 {
				name[i] = byte(c)
				if table.short.find(name) != lookupFold(table.ByName, name) {
					t.Fatalf("%q finds the wrong command", name)
				}
			}
		}
	}
	if table.short.find(nil) != nil || table.short.find([]byte("zzzzzzzzzzzzzzzzz")) != nil {
		t.Error("a name that cannot be packed finds a command")
	}
}
