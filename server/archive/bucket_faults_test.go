package archive

import (
	"bytes"
	"crypto/hmac"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
)

// archiveBehind returns an archive in a store that is reached through front, at an endpoint with the given path.
func archiveBehind(t *testing.T, path string, front func(http.ResponseWriter, *http.Request, http.Handler)) Archive {
	t.Helper()
	back := http.StripPrefix(strings.TrimSuffix(path, "/"), &store{objects: map[string][]byte{}})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { front(w, r, back) }))
	t.Cleanup(server.Close)
	t.Setenv("AWS_ENDPOINT_URL_S3", server.URL+path)
	t.Setenv("AWS_REGION", "here")
	t.Setenv("AWS_ACCESS_KEY_ID", "ours")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	storage, err := Open("s3://backups/of kindred")
	if err != nil {
		t.Fatal(err)
	}
	return Archive{storage}
}

// sendHalf answers with the first half of what the store answers. With announce, the header promises all of it.
func sendHalf(w http.ResponseWriter, r *http.Request, back http.Handler, announce bool) {
	whole := httptest.NewRecorder()
	back.ServeHTTP(whole, r)
	maps.Copy(w.Header(), whole.Header())
	if announce {
		w.Header().Set("Content-Length", strconv.Itoa(whole.Body.Len()))
	}
	_, _ = w.Write(whole.Body.Bytes()[:whole.Body.Len()/2])
}

func TestCutDownloadsAreRetried(t *testing.T) {
	for _, test := range []struct {
		name, path string
		announce   bool
	}{
		{"every file and listing", "/", true},
		{"packs, without an error", packs, false},
	} {
		t.Run(test.name, func(t *testing.T) {
			var gets atomic.Int32
			a := archiveBehind(t, "", func(w http.ResponseWriter, r *http.Request, back http.Handler) {
				if r.Method == http.MethodGet && strings.Contains(r.URL.Path, test.path) && gets.Add(1)%3 != 0 {
					sendHalf(w, r, back, test.announce)
					return
				}
				back.ServeHTTP(w, r)
			})
			want := map[string]string{"k": "v"}
			m := save(t, a, begun, named(want), nil, nil)
			if out, err := a.Verify(t.Context(), func(Checked) {}); err != nil || len(out.Damaged) > 0 {
				t.Errorf("verified %+v, %v", out, err)
			}
			equal(t, load(t, a, m), want)
		})
	}
}

func TestUnreadableFileIsNotCalledDamaged(t *testing.T) {
	a := archiveBehind(t, "", func(w http.ResponseWriter, r *http.Request, back http.Handler) {
		if r.Method == http.MethodGet && strings.Contains(r.URL.Path, packs) {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		back.ServeHTTP(w, r)
	})
	save(t, a, begun, named(map[string]string{"k": "v"}), nil, nil)
	if out, err := a.Verify(t.Context(), func(Checked) {}); err == nil || len(out.Damaged) > 0 {
		t.Errorf("verified %+v, %v", out, err)
	}
}

func TestRequestsAreSignedAndUploadsHaveChecksums(t *testing.T) {
	for _, path := range []string{"", "/", "/storage/v1/s3", "/s3/"} {
		a := archiveBehind(t, path, func(w http.ResponseWriter, r *http.Request, back http.Handler) {
			if !signedWith("secret", r) {
				t.Errorf("%s %s has a wrong signature", r.Method, r.URL)
			}
			body, err := io.ReadAll(r.Body)
			sum := md5.Sum(unchunked(r, body))
			checksum := r.Header.Get("Content-Md5")
			if err != nil || r.Method == http.MethodPut && checksum != base64.StdEncoding.EncodeToString(sum[:]) {
				t.Errorf("%s has the checksum %q, %v", r.URL, checksum, err)
			}
			r.Body = io.NopCloser(bytes.NewReader(body))
			back.ServeHTTP(w, r)
		})
		want := map[string]string{"k": "v"}
		equal(t, load(t, a, save(t, a, begun, named(want), nil, nil)), want)
	}
}

var authorization = regexp.MustCompile(`Credential=ours/([^,]+), ?SignedHeaders=([^,]+), ?Signature=(\w+)`)

// signedWith checks a request's AWS Signature Version 4.
func signedWith(secret string, r *http.Request) bool {
	parts := authorization.FindStringSubmatch(r.Header.Get("Authorization"))
	if parts == nil {
		return false
	}
	scope, names, signature := parts[1], parts[2], parts[3]
	header := r.Header.Clone()
	header.Set("Host", r.Host)
	query := strings.ReplaceAll(r.URL.Query().Encode(), "+", "%20")
	canonical := r.Method + "\n" + r.URL.EscapedPath() + "\n" + query + "\n"
	for name := range strings.SplitSeq(names, ";") {
		canonical += name + ":" + header.Get(name) + "\n"
	}
	canonical += "\n" + names + "\n" + header.Get("X-Amz-Content-Sha256")
	digest := sha256.Sum256([]byte(canonical))
	text := fmt.Sprintf("AWS4-HMAC-SHA256\n%s\n%s\n%x", header.Get("X-Amz-Date"), scope, digest)
	key := []byte("AWS4" + secret)
	for _, step := range append(strings.Split(scope, "/"), text) {
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(step))
		key = mac.Sum(nil)
	}
	return fmt.Sprintf("%x", key) == signature
}
