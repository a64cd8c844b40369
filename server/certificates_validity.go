package server

import (
	"crypto/tls"
	"crypto/x509"
	"slices"
	"time"
)

// firstToExpire returns the certificate whose expiry ends the trust in the node's own: one of its chain, or its CA in
// roots. Other CAs do not count, since a bundle may keep expired ones. roots may be nil.
func firstToExpire(own tls.Certificate, roots *x509.CertPool) *x509.Certificate {
	presented, intermediates := []*x509.Certificate{own.Leaf}, x509.NewCertPool()
	for _, der := range own.Certificate[1:] {
		if cert, err := x509.ParseCertificate(der); err == nil {
			presented = append(presented, cert)
			intermediates.AddCert(cert)
		}
	}
	byExpiry := func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }
	var ends []*x509.Certificate // of each chain that is valid, or once was
	for _, at := range []time.Time{time.Now(), own.Leaf.NotBefore} {
		if roots == nil {
			break
		}
		chains, _ := own.Leaf.Verify(x509.VerifyOptions{ // the roots may be only for clients' certificates
			Roots: roots, Intermediates: intermediates, CurrentTime: at,
			KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny},
		})
		for _, chain := range chains {
			ends = append(ends, slices.MinFunc(chain, byExpiry))
		}
	}
	if len(ends) == 0 {
		return slices.MinFunc(presented, byExpiry)
	}
	return slices.MaxFunc(ends, byExpiry)
}

// validity returns the period of firstToExpire in Unix seconds, or zeros without a certificate.
func (c *certificates) validity() (from, until int64) {
	if now := c.current.Load(); now != nil {
		return now.expiring.NotBefore.Unix(), now.expiring.NotAfter.Unix()
	}
	return 0, 0
}
