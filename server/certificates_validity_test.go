package server

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"testing"
	"time"
)

func TestFirstToExpire(t *testing.T) {
	public, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	issue := func(name, issuer string, days int) *x509.Certificate {
		der, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{
			Subject: pkix.Name{CommonName: name}, IsCA: true, BasicConstraintsValid: true,
			NotBefore: time.Unix(0, 0), NotAfter: time.Now().AddDate(0, 0, days),
		}, &x509.Certificate{Subject: pkix.Name{CommonName: issuer}}, public, private)
		if err != nil {
			t.Fatal(err)
		}
		cert, err := x509.ParseCertificate(der)
		if err != nil {
			t.Fatal(err)
		}
		return cert
	}
	leaf, middle := issue("leaf", "middle", 30), issue("middle", "root", 20)
	soon, expired, renewed := issue("root", "root", 10), issue("root", "root", -1), issue("root", "root", 90)
	own := tls.Certificate{Leaf: leaf, Certificate: [][]byte{leaf.Raw, middle.Raw}}
	for name, c := range map[string]struct {
		roots []*x509.Certificate
		want  *x509.Certificate
	}{
		"no CA":               {nil, middle},
		"CA expires first":    {[]*x509.Certificate{soon}, soon},
		"CA has expired":      {[]*x509.Certificate{expired}, expired},
		"CA was renewed":      {[]*x509.Certificate{expired, renewed}, middle},
		"unrelated CA is old": {[]*x509.Certificate{issue("other", "other", -1)}, middle},
	} {
		var roots *x509.CertPool
		if c.roots != nil {
			roots = x509.NewCertPool()
		}
		for _, root := range c.roots {
			roots.AddCert(root)
		}
		if got := firstToExpire(own, roots); !got.Equal(c.want) {
			t.Errorf("%s: got %s, which expires at %s", name, got.Subject, got.NotAfter)
		}
	}
}
