package config

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

func TestCipherLists(t *testing.T) {
	for list, want := range map[string]int{
		"DEFAULT:!MEDIUM": 10, "!MEDIUM": 10, "PROFILE=SYSTEM": 10, "DEFAULT@SECLEVEL=2": 10, "HIGH:!SHA1": 6,
		"EECDH+AESGCM:EDH+AESGCM": 4, "AES128-SHA": 1, "!kRSA:AES128-SHA": 0, "DHE-RSA-AES128-SHA": 0, "nonsense": 0,
	} {
		got, err := (&TLS{Ciphers: list}).CipherSuites(), checkCiphers(list)
		if len(got) != want || (err != nil) != (want == 0) {
			t.Errorf("%s: %d ciphers and %v, want %d", list, len(got), err, want)
		}
	}
}

// Every group is added, intersected, removed and banned.
func TestCipherListsAgreeWithOpenSSL(t *testing.T) {
	if version, _ := exec.Command("openssl", "version").Output(); !strings.HasPrefix(string(version), "OpenSSL 3") {
		t.Skip("OpenSSL 3 is not installed")
	}
	groups, all := strings.Fields("HIGH MEDIUM FIPS aNULL SHA256 SHA384 DHE AESCCM"), ""
	for _, c := range ciphers {
		groups, all = append(groups, strings.Fields(c.groups)...), all+c.name+":"
	}
	slices.Sort(groups)
	for _, g := range slices.Compact(groups) {
		for _, list := range []string{
			"!kRSA," + g + " +AES", "ECDHE+" + g, all + "-" + g + ":CHACHA20", "!" + g + ":" + all,
		} {
			out, _ := exec.Command("openssl", "ciphers", list).Output() // an empty list is an error
			want, got := strings.Split(strings.TrimSpace(string(out)), ":"), (&TLS{Ciphers: list}).CipherSuites()
			for _, c := range ciphers {
				if allowed := slices.Contains(got, c.id); allowed != slices.Contains(want, c.name) {
					t.Errorf("%s allows %s: %t", list, c.name, allowed)
				}
			}
		}
	}
}

func FuzzCipherList(f *testing.F) {
	f.Add("EECDH+AESGCM:-AES128,+RSA @STRENGTH")
	f.Fuzz(func(t *testing.T, list string) {
		if got := (&TLS{Ciphers: "!ALL:" + list}).CipherSuites(); got != nil {
			t.Errorf("%q lifts a ban on %v", list, got)
		}
		_ = checkCiphers(list) // must not panic
	})
}
