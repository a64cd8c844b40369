package config

import (
	"crypto/tls"
	"fmt"
	"slices"
	"strings"
)

// cipher is a suite of TLS 1.2 and below, with its name and groups in OpenSSL: see ciphers(1).
type cipher struct {
	id           uint16
	name, groups string
}

// The groups by key exchange and by encryption.
const (
	ecdhe      = "kECDHE kEECDH ECDHE EECDH ECDH "
	ecdheECDSA = ecdhe + "aECDSA ECDSA "
	ecdheRSA   = ecdhe + "aRSA "
	staticRSA  = "kRSA RSA aRSA "

	gcm    = "AES AESGCM TLSv1.2 "
	cbc    = "AES CBC SHA SHA1 "
	chacha = "CHACHA20 TLSv1.2 "
	cbc10  = cbc + "TLSv1 TLSv1.0 "
)

// ciphers are the suites that Go has.
var ciphers = []cipher{
	{tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, "ECDHE-ECDSA-AES128-GCM-SHA256", ecdheECDSA + gcm + "AES128"},
	{tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384, "ECDHE-ECDSA-AES256-GCM-SHA384", ecdheECDSA + gcm + "AES256"},
	{tls.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256, "ECDHE-ECDSA-CHACHA20-POLY1305", ecdheECDSA + chacha},
	{tls.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA, "ECDHE-ECDSA-AES128-SHA", ecdheECDSA + cbc10 + "AES128"},
	{tls.TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA, "ECDHE-ECDSA-AES256-SHA", ecdheECDSA + cbc10 + "AES256"},
	{tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, "ECDHE-RSA-AES128-GCM-SHA256", ecdheRSA + gcm + "AES128"},
	{tls.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384, "ECDHE-RSA-AES256-GCM-SHA384", ecdheRSA + gcm + "AES256"},
	{tls.TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256, "ECDHE-RSA-CHACHA20-POLY1305", ecdheRSA + chacha},
	{tls.TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA, "ECDHE-RSA-AES128-SHA", ecdheRSA + cbc10 + "AES128"},
	{tls.TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA, "ECDHE-RSA-AES256-SHA", ecdheRSA + cbc10 + "AES256"},
	{tls.TLS_RSA_WITH_AES_128_GCM_SHA256, "AES128-GCM-SHA256", staticRSA + gcm + "AES128"},
	{tls.TLS_RSA_WITH_AES_256_GCM_SHA384, "AES256-GCM-SHA384", staticRSA + gcm + "AES256"},
	{tls.TLS_RSA_WITH_AES_128_CBC_SHA, "AES128-SHA", staticRSA + cbc + "SSLv3 AES128"},
	{tls.TLS_RSA_WITH_AES_256_CBC_SHA, "AES256-SHA", staticRSA + cbc + "SSLv3 AES256"},
}

// matches reports whether a cipher is in all groups of a term such as ECDHE+AESGCM.
func (c cipher) matches(term string) bool {
	own := append(strings.Fields(c.groups), c.name, "ALL", "DEFAULT", "HIGH", "PROFILE=SYSTEM")
	if !slices.Contains(own, "CHACHA20") {
		own = append(own, "FIPS")
	}
	return !slices.ContainsFunc(strings.Split(term, "+"), func(g string) bool { return !slices.Contains(own, g) })
}

// allowedBy evaluates a cipher list. Unlike in OpenSSL, one that only excludes starts from DEFAULT, and a cipher
// without forward secrecy is added only by its name.
func (c cipher) allowedBy(terms []string) bool {
	adds := func(term string) bool { return !strings.ContainsAny(term[:1], "!-+@") }
	safe := c.matches("ECDHE")
	allowed := safe && !slices.ContainsFunc(terms, adds)
	for _, term := range terms {
		switch {
		case term[0] == '!' && c.matches(term[1:]):
			return false
		case term[0] == '-' && c.matches(term[1:]):
			allowed = false
		case term == c.name, safe && c.matches(term):
			allowed = true
		}
	}
	return allowed
}

// CipherSuites returns the allowed suites for TLS 1.2 and below; nil means Go's defaults. Go decides their order.
// A list that names a supported cipher allows only named ones, so that an upgrade enables no further cipher.
func (t *TLS) CipherSuites() (ids []uint16) {
	terms := strings.FieldsFunc(strings.ReplaceAll(t.Ciphers, "@", ":@"),
		func(r rune) bool { return strings.ContainsRune(":;, ", r) })
	named := func(c cipher) bool { return slices.Contains(terms, c.name) }
	onlyNamed := slices.ContainsFunc(ciphers, named)
	for _, c := range ciphers {
		if t.Ciphers != "" && c.allowedBy(terms) && (named(c) || !onlyNamed) {
			ids = append(ids, c.id)
		}
	}
	return ids
}

func checkCiphers(list string) error {
	if list == "" || (&TLS{Ciphers: list}).CipherSuites() != nil {
		return nil
	}
	var names []string
	for _, c := range ciphers {
		names = append(names, c.name)
	}
	return fmt.Errorf("none of these ciphers is supported; the supported ones are %s", strings.Join(names, " "))
}
