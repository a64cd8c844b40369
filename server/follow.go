package server

import (
	"crypto/tls"
	"crypto/x509"

	"github.com/kindredkv/kindred/resp/replication"
	"github.com/kindredkv/kindred/server/config"
)

// newFollower prepares this node's part in following a Redis.
func (n *Node) newFollower(c *config.Config) *replication.Follower {
	return replication.NewFollower(replication.FollowerOptions{
		Handler: n.handler, Register: n.cluster.Register(), Cluster: n.cluster, TLS: n.replicationTLS, Dir: c.Dir,
		Room: func() bool { return !n.store.Short() }, Logger: n.log,
	})
}

// holdExpiry keeps expired keys while a stream of a Redis is being applied, which may renew them.
func (n *Node) holdExpiry() {
	n.cluster.HoldExpiryWhile(func() bool { return n.handler.Loading() || replication.Active(n.cluster.Register()) })
}

// replicationTLS is how the node connects to a Redis under tls-replication: with tls-client-cert-file or else its own
// certificate, and trusting its own authorities.
func (n *Node) replicationTLS(host string) (out *tls.Config, err error) {
	c := n.live.Config()
	t := c.TLS
	if file, _ := c.Inert("tls-client-cert-file"); file != "" {
		pass, _ := c.Inert("tls-client-key-file-pass")
		t.CertFile, t.KeyFilePass = file, config.Secret(pass)
		t.KeyFile, _ = c.Inert("tls-client-key-file")
	}
	out = &tls.Config{ServerName: host}
	out.MinVersion, out.MaxVersion = t.Versions()
	if t.CertFile != "" {
		cert, err := keyPair(&t)
		if err != nil {
			return nil, err
		}
		out.Certificates = []tls.Certificate{cert}
	}
	if t.CACertFile == "" && t.CACertDir == "" {
		return out, nil
	}
	roots, err := authorities(&t)
	if err != nil {
		return nil, err
	}
	// As in Redis, a certificate of the configured authorities need not name the host. The chain is still verified.
	out.InsecureSkipVerify = true
	out.VerifyConnection = func(state tls.ConnectionState) error {
		options := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool()}
		for _, cert := range state.PeerCertificates[1:] {
			options.Intermediates.AddCert(cert)
		}
		_, err := state.PeerCertificates[0].Verify(options)
		return err
	}
	return out, nil
}

// followOthers has the node take part in following a Redis, and redis-servers follow it.
func (n *Node) followOthers(c *config.Config) {
	follower, replicas := n.newFollower(c), replication.NewMaster(n.handler, c.Dir, n.log)
	n.handler.Follower, n.handler.Replicas = follower, replicas
	n.running.Go(func() { follower.Run(n.life) })
	n.running.Go(func() { replicas.Run(n.life) })
}
