package archive

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

// bucket is a Storage in an S3-compatible object store.
type bucket struct {
	client       *minio.Client
	name, prefix string
	// hasBasePath means that requests are re-signed in transit, which would break chunk signatures.
	hasBasePath bool
}

// amazon is the default endpoint.
const amazon = "https://s3.amazonaws.com"

// errNoCredentials names the sources of credentials. The instance metadata service is never queried.
var errNoCredentials = errors.New(
	"no credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or have them in ~/.aws/credentials")

// openBucket opens s3://BUCKET/PREFIX, configured by the standard AWS environment variables.
func openBucket(address string, dial dialFunc) (Storage, error) {
	name, prefix, _ := strings.Cut(strings.TrimPrefix(address, "s3://"), "/")
	if name == "" || strings.ContainsAny(name, "@:?#") {
		return nil, fmt.Errorf("%q is not a bucket: use s3://BUCKET/PREFIX", name)
	}
	endpoint, err := url.Parse(cmp.Or(os.Getenv("AWS_ENDPOINT_URL_S3"), os.Getenv("AWS_ENDPOINT_URL"), amazon))
	if err != nil || endpoint.Host == "" || (endpoint.Scheme != "https" && endpoint.Scheme != "http") {
		return nil, errors.New("AWS_ENDPOINT_URL must be a URL such as https://HOST:PORT")
	}
	keys := credentials.NewChainCredentials([]credentials.Provider{
		&credentials.EnvAWS{}, &credentials.FileAWSCredentials{},
	})
	if found, err := keys.GetWithContext(nil); err != nil || found.AccessKeyID == "" {
		return nil, errNoCredentials
	}
	options, err := clientOptions(endpoint, keys, dial)
	if err != nil {
		return nil, err
	}
	client, err := minio.New(endpoint.Host, options)
	if err != nil {
		return nil, err
	}
	prefix = strings.Trim(prefix, "/")
	if prefix != "" {
		prefix += "/"
	}
	_, hasBasePath := options.Transport.(basePath)
	return &bucket{client, name, prefix, hasBasePath}, nil
}

// clientOptions configures the S3 client for an endpoint, which may have a path.
func clientOptions(endpoint *url.URL, keys *credentials.Credentials, dial dialFunc) (*minio.Options, error) {
	secure := endpoint.Scheme == "https"
	next, err := minio.DefaultTransport(secure)
	if err != nil {
		return nil, err
	}
	next.DialContext = withStallTimeout(dial)
	o := &minio.Options{
		Creds: keys, Secure: secure, Transport: next,
		Region: cmp.Or(os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION")),
	}
	path := strings.TrimRight(endpoint.Path, "/")
	if path == "" {
		return o, nil
	}
	o.Region, o.BucketLookup = cmp.Or(o.Region, "us-east-1"), minio.BucketLookupPath
	o.Transport = basePath{path, o.Region, keys, next}
	return o, nil
}

func (b *bucket) String() string { return "s3://" + b.name + "/" + b.prefix }

const (
	// downloadAttempts is how often a download is started, and firstBackoff the first pause between two; it doubles.
	downloadAttempts = 6
	firstBackoff     = 50 * time.Millisecond
)

// download runs attempt until a response arrives whole. The S3 client retries requests that get no response or an
// error response, so those errors are final here. It does not retry a response whose body is cut.
func download(ctx context.Context, attempt func() error) error {
	for n := 1; ; n++ {
		err := attempt()
		final := errors.As(err, new(minio.ErrorResponse)) || errors.As(err, new(*url.Error))
		if err == nil || final || n == downloadAttempts {
			return err
		}
		select {
		case <-time.After(firstBackoff << (n - 1)):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Get implements Storage.
func (b *bucket) Get(ctx context.Context, name string) (data []byte, err error) {
	err = download(ctx, func() error {
		body, _, _, err := minio.Core{Client: b.client}.GetObject(ctx, b.name, b.prefix+name, minio.GetObjectOptions{})
		if err != nil {
			return err
		}
		data, err = io.ReadAll(body)
		return errors.Join(err, body.Close())
	})
	switch minio.ToErrorResponse(err).Code {
	case "NoSuchKey":
		err = ErrNotFound
	case "InvalidObjectState":
		err = ErrArchived
	}
	return data, err
}

// Put implements Storage; S3 uploads are atomic. Content-MD5 is the checksum that every store accepts, and a bucket
// with Object Lock rejects uploads without one.
func (b *bucket) Put(ctx context.Context, name string, data []byte) error {
	options := minio.PutObjectOptions{DisableMultipart: true, SendContentMd5: true, DisableContentSha256: b.hasBasePath}
	_, err := b.client.PutObject(ctx, b.name, b.prefix+name, bytes.NewReader(data), int64(len(data)), options)
	return err
}

// List implements Storage.
func (b *bucket) List(ctx context.Context, prefix string) (out []File, err error) {
	err = download(ctx, func() error {
		out = nil
		for o := range b.client.ListObjectsIter(ctx, b.name, minio.ListObjectsOptions{Prefix: b.prefix + prefix}) {
			if o.Err != nil {
				return o.Err
			}
			archived := o.StorageClass == "GLACIER" || o.StorageClass == "DEEP_ARCHIVE" // GLACIER_IR can be read
			out = append(out, File{strings.TrimPrefix(o.Key, b.prefix), o.Size, o.LastModified, archived})
		}
		return ctx.Err() // the listing ends without an error when ctx does
	})
	return out, err
}

// Delete implements Storage.
func (b *bucket) Delete(ctx context.Context, name string) error {
	return b.client.RemoveObject(ctx, b.name, b.prefix+name, minio.RemoveObjectOptions{})
}
