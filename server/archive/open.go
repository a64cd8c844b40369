package archive

import (
	"errors"
	"net"
	"strings"
)

// Open returns the Storage for s3://BUCKET/PREFIX or a directory.
func Open(name string) (Storage, error) {
	if strings.HasPrefix(name, "s3://") {
		return openBucket(name, (&net.Dialer{Timeout: dialTimeout}).DialContext)
	}
	if name == "" {
		return nil, errors.New("no folder is given")
	}
	if scheme, _, ok := strings.Cut(name, "://"); ok {
		return nil, errors.New(scheme + ":// is not known: give a folder, or s3://BUCKET/PREFIX")
	}
	return Folder(name), nil
}
