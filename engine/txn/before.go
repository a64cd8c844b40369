package txn

import "github.com/kindredkv/kindred/engine/object"

// Before is Raw without the edits and removals of the task.
func (access *Access) Before(key object.Key) *object.Object {
	for i := range access.out.Merged {
		if access.out.Merged[i].Key == key {
			return access.out.Merged[i].Object.OrNone()
		}
	}
	o, err := access.source.Load(key)
	if err != nil {
		access.fail(err)
		return nil
	}
	return o.OrNone()
}
