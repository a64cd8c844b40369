package redis

import "testing"

func TestUnsupportedTypesAreRefusedByName(t *testing.T) {
	n := newKeyspace(t)
	n.expect(t, n.session(),
		"arset a 0 x", "ERR unknown command 'arset': Kindred does not support arrays",
		"VADD v VALUES 1 1 e", "ERR unknown command 'VADD': Kindred does not support vector sets",
		"json.set j $ 1", "ERR unknown command 'json.set': Kindred does not support JSON documents",
		"FT._LIST", "ERR unknown command 'FT._LIST': Kindred does not support search indexes",
		"bf.add b x", "ERR unknown command 'bf.add': Kindred does not support Bloom filters",
		"ts.add t * 1", "ERR unknown command 'ts.add': Kindred does not support time series",
		"json x", "ERR unknown command 'json', with args beginning with: 'x' ",
	)
}
