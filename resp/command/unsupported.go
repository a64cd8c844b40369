package command

import (
	"slices"
	"strings"
)

// unsupportedFamily is a data type of Redis 8, of Valkey 9, or of a module, that Kindred does not have.
type unsupportedFamily struct {
	what     string
	prefixes []string
	names    []string
}

// unsupportedFamilies are not in the table, so COMMAND does not list them and clients that probe for them find none.
var unsupportedFamilies = []unsupportedFamily{
	{what: "arrays", names: strings.Fields(`ARCOUNT ARDEL ARDELRANGE ARGET ARGETRANGE ARGREP ARINFO ARINSERT ARLASTITEMS
		ARLEN ARMGET ARMSET ARNEXT AROP ARRING ARSCAN ARSEEK ARSET`)},
	{what: "vector sets", names: strings.Fields(`VADD VCARD VDIM VEMB VGETATTR VINFO VISMEMBER VLINKS VRANDMEMBER VRANGE
		VREM VSETATTR VSIM`)},
	{what: "path hashes", names: strings.Fields(`PHDEL PHGET PHGETALL PHMGET PHMSET PHPATHCOUNT PHPATHDEL PHPATHEXISTS
		PHPATHSCAN PHPREFIXES PHSCAN PHSET`)},
	{what: "sets with member TTLs", names: strings.Fields(`SADDEX SEXPIRE SEXPIREAT SEXPIRETIME SPERSIST SPEXPIRE
		SPEXPIREAT SPEXPIRETIME SPTTL STTL`)},
	{what: "JSON documents", prefixes: []string{"JSON."}},
	{what: "search indexes", prefixes: []string{"FT.", "_FT."}},
	{what: "time series", prefixes: []string{"TS."}},
	{what: "Bloom filters", prefixes: []string{"BF."}},
	{what: "cuckoo filters", prefixes: []string{"CF."}},
	{what: "count-min sketches", prefixes: []string{"CMS."}},
	{what: "top-k sketches", prefixes: []string{"TOPK."}},
	{what: "t-digest sketches", prefixes: []string{"TDIGEST."}},
	{what: "graphs", prefixes: []string{"GRAPH."}},
}

// Unsupported names the data type that a command is for, if Kindred does not have that type. Otherwise it is empty.
func Unsupported(name []byte) string {
	upper := strings.ToUpper(Quoted(name))
	begins := func(prefix string) bool { return strings.HasPrefix(upper, prefix) }
	for _, f := range unsupportedFamilies {
		if slices.Contains(f.names, upper) || slices.ContainsFunc(f.prefixes, begins) {
			return f.what
		}
	}
	return ""
}
