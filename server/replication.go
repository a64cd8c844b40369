package server

import (
	"crypto/tls"
	"crypto/x509"

	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/replication"
	"github.com/kindredkv/kindred/server/config"
)

// newFollower creates the component that replicates from a Redis.
func (n *Node) newFollower(c *config.Config) *replication.Follower {
	return replication.NewFollower(replication.FollowerOptions{
		Handler: n.handler, Register: n.cluster.Register(), Cluster: n.cluster, TLS: n.replicationTLS, Dir: c.Dir,
		DiskSpare: n.store.DiskSpare, Logger: n.log,
		Evicted: func() uint64 { return n.cluster.Stats().Evicted },
	})
}

// holdExpiry suspends the deletion of expired keys while a Redis stream is applied, since it may extend their TTLs.
func (n *Node) holdExpiry() {
	n.cluster.HoldExpiryWhile(func() bool { return n.handler.Loading() || replication.Active(n.cluster.Register()) })
}

// replicationTLS returns the configuration for connecting to a Redis with tls-replication. It presents
// tls-client-cert-file, or else the node's certificate, and trusts the node's CAs.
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
	// As in Redis, a certificate issued by a configured CA need not name the host. The chain is still verified.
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

// startReplication starts replication from a Redis and to Redis replicas.
func (n *Node) startReplication(c *config.Config) {
	follower, replicas := n.newFollower(c), replication.NewMaster(n.handler.Handler, c.Dir, n.log)
	n.handler.Follower, n.handler.Replicas = follower, replicas
	n.running.Go(func() { follower.Run(n.life) })
	n.running.Go(func() { replicas.Run(n.life) })
	guard := command.NewReplicaGuard(n.handler.Handler)
	n.live.Subscribe(func(config.Change) { guard.Check() })
	n.running.Go(func() { guard.Run(n.life) })
}
