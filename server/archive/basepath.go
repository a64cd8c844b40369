package archive

import (
	"net/http"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"
	"github.com/minio/minio-go/v7/pkg/signer"
)

// basePath is the transport to an object store whose endpoint has a path, as https://HOST/storage/v1/s3. The S3 client
// takes only a host, so each request gets the path here, and is signed again since the signature covers the path.
type basePath struct {
	path   string // begins with a slash, and does not end with one
	region string
	keys   *credentials.Credentials
	next   http.RoundTripper
}

// RoundTrip implements http.RoundTripper.
func (b basePath) RoundTrip(r *http.Request) (*http.Response, error) {
	keys, err := b.keys.GetWithContext(nil)
	if err != nil {
		return nil, err
	}
	r = r.Clone(r.Context())
	r.URL.Path = b.path + r.URL.Path
	r.URL.RawPath = s3utils.EncodePath(r.URL.Path)
	return b.next.RoundTrip(signer.SignV4(*r, keys.AccessKeyID, keys.SecretAccessKey, keys.SessionToken, b.region))
}
