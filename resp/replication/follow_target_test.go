package replication

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"testing"

	"github.com/kindredkv/kindred/internal/testkit"
)

func TestTargetEncoding(t *testing.T) {
	for _, want := range []Target{{}, {User: "jürg", Password: "gr\xfc"}, {User: "j\xfcrg"}} {
		if got := decodeTarget(encodeTarget(&want)); got == nil || *got != want {
			t.Errorf("%+v is decoded as %+v", want, got)
		}
	}
	valid := &Target{ID: "1", Host: "h", User: "jürg", Password: "grü"}
	if got := encodeTarget(valid); !bytes.Equal(got, encode(valid)) {
		t.Errorf("valid text is encoded as %s", got)
	}
}

// Without a CA of the user's, a discovered server needs a trusted certificate for its own host or that of the target.
func TestCertificateOfDiscoveredServer(t *testing.T) {
	for host, want := range map[string]bool{"redis.example": true, "192.0.2.1": true, "other.example": false} {
		cert, roots := testkit.Certificate(t, host)
		for _, pool := range []*x509.CertPool{roots, x509.NewCertPool()} {
			s := &Follower{o: FollowerOptions{TLS: func(host string) (*tls.Config, error) {
				return &tls.Config{ServerName: host, RootCAs: pool}, nil
			}}}
			trust, err := s.tlsConfig(&Target{Host: "redis.example", Port: 6379, NodeTLS: true}, "192.0.2.1:6379")
			if err != nil {
				t.Fatal(err)
			}
			err = trust.VerifyConnection(tls.ConnectionState{PeerCertificates: []*x509.Certificate{cert.Leaf}})
			if (err == nil) != (want && pool == roots) {
				t.Errorf("%s, trusted %v: %v", host, pool == roots, err)
			}
		}
	}
}
