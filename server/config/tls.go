package config

import (
	"crypto/tls"
	"slices"
	"strings"
)

// TLS holds the TLS directives. Package server loads the files.
type TLS struct {
	// Port is the TLS-only client port; 0 disables TLS on all client ports.
	Port int
	// CertFile and KeyFile are the node's certificate and its key, KeyFilePass the password of the key.
	CertFile, KeyFile string
	KeyFilePass       Secret
	// CACertFile and CACertDir name the CAs that verify client certificates.
	CACertFile, CACertDir string
	// AuthClients says whether clients need a certificate: yes, no, or optional.
	AuthClients string
	// Protocols are the versions, as TLSv1.2; none: 1.2 and 1.3.
	Protocols []string
	// Ciphers are those of TLS 1.2 as OpenSSL names them; empty: all that are safe.
	Ciphers string
	// Cluster requires peers to present a trusted certificate.
	Cluster bool
	// SessionCaching enables session resumption.
	SessionCaching bool
}

// BasePort returns the port that the other ports derive from: Port, or the TLS port if Port is 0.
func (c *Config) BasePort() int {
	if c.Port == 0 {
		return c.TLS.Port
	}
	return c.Port
}

// checkTLS reports missing TLS directives.
func (c *Config) checkTLS(add func(directive, format string, args ...any)) {
	t := &c.TLS
	switch {
	case t.Port == 0 && c.Port == 0:
		add("port", "it is 0, and so is tls-port: no client could connect")
	case t.Cluster && (t.CertFile == "" || t.KeyFile == "" || (t.CACertFile == "" && t.CACertDir == "")):
		add("tls-cluster", "it needs tls-cert-file, tls-key-file, and tls-ca-cert-file or tls-ca-cert-dir")
	case t.Cluster && c.Secret == "":
		add("tls-cluster", "it needs a secret, which encrypts gossip")
	case t.Port == 0:
	case t.CertFile == "" || t.KeyFile == "":
		add("tls-port", "it needs tls-cert-file and tls-key-file")
	case t.AuthClients != "no" && t.CACertFile == "" && t.CACertDir == "":
		add("tls-auth-clients", "it needs tls-ca-cert-file or tls-ca-cert-dir, or to be no")
	}
}

func tlsRows() []Directive {
	file := text[string]("file", nil)
	return []Directive{
		row("tls-port", "0", integer[int](0, maxPort), func(c *Config) *int { return &c.TLS.Port },
			"Client port for TLS. 0: none. When it is set, cluster-port and http-port also accept TLS."),
		mutable(row("tls-cert-file", "", file, func(c *Config) *string { return &c.TLS.CertFile },
			"Certificate of the node. It is reloaded when the file changes.")),
		mutable(row("tls-key-file", "", file, func(c *Config) *string { return &c.TLS.KeyFile },
			"Key of the certificate.")),
		sensitive(mutable(row("tls-key-file-pass", "", text[Secret]("text", nil),
			func(c *Config) *Secret { return &c.TLS.KeyFilePass },
			"Password of the key file."))),
		mutable(row("tls-ca-cert-file", "", file, func(c *Config) *string { return &c.TLS.CACertFile },
			"CA certificates that verify client certificates.")),
		mutable(row("tls-ca-cert-dir", "", text[string]("directory", nil),
			func(c *Config) *string { return &c.TLS.CACertDir }, "Directory of CA certificates.")),
		mutable(row("tls-auth-clients", "yes", enum("yes", "no", "optional"),
			func(c *Config) *string { return &c.TLS.AuthClients },
			"Whether clients need a certificate. optional: a certificate is verified if one is presented.")),
		row("tls-cluster", "no", yesNo(), func(c *Config) *bool { return &c.TLS.Cluster },
			"Makes nodes verify each other's certificates. Nodes that share a secret always use TLS."),
		mutable(row("tls-protocols", "", words("TLSv1.2 TLSv1.3", checkProtocols),
			func(c *Config) *[]string { return &c.TLS.Protocols },
			"TLS versions that clients may use, such as TLSv1.2 TLSv1.3. Empty: both.")),
		mutable(row("tls-ciphers", "", text[string]("OpenSSL names", checkCiphers),
			func(c *Config) *string { return &c.TLS.Ciphers },
			"Ciphers of TLS 1.2, as an OpenSSL cipher list. Empty: all that are safe. Groups add only ECDHE "+
				"ciphers, and none if the list names a supported cipher.")),
		mutable(row("tls-session-caching", "yes", yesNo(), func(c *Config) *bool { return &c.TLS.SessionCaching },
			"Lets clients resume earlier sessions, which saves them part of the handshake.")),
	}
}

// protocols are the versions of TLS by their names in tls-protocols.
var protocols = map[string]uint16{
	"tlsv1": tls.VersionTLS10, "tlsv1.1": tls.VersionTLS11, "tlsv1.2": tls.VersionTLS12, "tlsv1.3": tls.VersionTLS13,
}

func checkProtocols(words []string) error {
	var versions []uint16
	for _, w := range words {
		v, ok := protocols[strings.ToLower(w)]
		if !ok {
			return valueError(
				"Invalid tls-protocols specified. Use a combination of 'TLSv1', 'TLSv1.1', 'TLSv1.2' and 'TLSv1.3'.")
		}
		versions = append(versions, v)
	}
	slices.Sort(versions)
	if len(versions) > 0 && int(versions[len(versions)-1]-versions[0]) != len(slices.Compact(versions))-1 {
		return valueError("tls-protocols cannot leave out a version between two others")
	}
	return nil
}

// Versions returns the minimum and maximum TLS version for clients.
func (t *TLS) Versions() (lowest, highest uint16) {
	if len(t.Protocols) == 0 {
		return tls.VersionTLS12, tls.VersionTLS13
	}
	lowest = tls.VersionTLS13
	for _, p := range t.Protocols {
		v := protocols[strings.ToLower(p)]
		lowest, highest = min(lowest, v), max(highest, v)
	}
	return lowest, highest
}
