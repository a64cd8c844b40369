package archive

import (
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// store is as much of an object store as a backup needs, with buckets in the path.
type store struct {
	mu      sync.Mutex // guards objects
	objects map[string][]byte
}

func (s *store) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !strings.Contains(r.Header.Get("Authorization"), "Credential=ours/") {
		w.WriteHeader(http.StatusForbidden)
		return
	}
	key := strings.TrimPrefix(r.URL.Path, "/backups/")
	object, existing := s.objects[key]
	switch {
	case r.Method == http.MethodGet && key == "":
		s.list(w, r.URL.Query().Get("prefix"))
	case r.Method == http.MethodPut:
		data, err := io.ReadAll(r.Body)
		if err != nil {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		s.objects[key] = unchunked(r, data)
		w.Header().Set("ETag", `"x"`)
	case r.Method == http.MethodDelete:
		delete(s.objects, key)
		w.WriteHeader(http.StatusNoContent)
	case existing:
		w.Header().Set("ETag", `"x"`)
		w.Header().Set("Last-Modified", begun.Format(http.TimeFormat))
		_, _ = w.Write(object)
	default:
		w.WriteHeader(http.StatusNotFound)
		fmt.Fprint(w, "<Error><Code>NoSuchKey</Code></Error>")
	}
}

// unchunked is a body that was signed in chunks, without the lines between them.
func unchunked(r *http.Request, data []byte) []byte {
	if !strings.HasPrefix(r.Header.Get("X-Amz-Content-Sha256"), "STREAMING-") {
		return data
	}
	var out []byte
	for rest := string(data); rest != ""; {
		head, body, _ := strings.Cut(rest, "\r\n")
		size := 0
		if _, err := fmt.Sscanf(head, "%x", &size); err != nil || size == 0 || size > len(body) {
			break
		}
		out = append(out, body[:size]...)
		rest = strings.TrimPrefix(body[size:], "\r\n")
	}
	return out
}

func (s *store) list(w http.ResponseWriter, prefix string) {
	type content struct {
		Key          string
		Size         int
		LastModified string
	}
	var out struct {
		XMLName  xml.Name `xml:"ListBucketResult"`
		Contents []content
	}
	for key, object := range s.objects {
		if strings.HasPrefix(key, prefix) {
			out.Contents = append(out.Contents, content{key, len(object), begun.Format(time.RFC3339)})
		}
	}
	slices.SortFunc(out.Contents, func(a, b content) int { return strings.Compare(a.Key, b.Key) })
	_ = xml.NewEncoder(w).Encode(out)
}

func TestBackupsInABucket(t *testing.T) {
	server := httptest.NewServer(&store{objects: map[string][]byte{}})
	defer server.Close()
	t.Setenv("AWS_ENDPOINT_URL", server.URL)
	t.Setenv("AWS_REGION", "here")
	t.Setenv("AWS_ACCESS_KEY_ID", "ours")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	storage, err := Open("s3://backups/of/kindred")
	if err != nil {
		t.Fatal(err)
	}
	a := Archive{storage}
	want := map[string]string{"k": "v", "l": "w"}
	m := save(t, a, begun, named(want), nil, nil)
	equal(t, load(t, a, m), want)
	later := save(t, a, begun.Add(time.Hour), named(map[string]string{"m": "x"}), m, func(Entry) bool { return true })
	want["m"] = "x"
	if out, err := a.Prune(t.Context(), later, 1, begun); err != nil || out.Backups != 1 {
		t.Errorf("pruned %+v, %v", out, err)
	}
	equal(t, load(t, a, later), want)
	if _, err := storage.Get(t.Context(), manifests+m.Name+extension); !errors.Is(err, ErrNotFound) {
		t.Errorf("the older backup is read with %v", err)
	}
}

// Without credentials, no metadata service is queried.
func TestBucketWithoutCredentials(t *testing.T) {
	for _, name := range []string{"AWS_ACCESS_KEY_ID", "AWS_ACCESS_KEY", "AWS_SECRET_ACCESS_KEY",
		"AWS_SECRET_KEY", "AWS_SESSION_TOKEN"} {
		t.Setenv(name, "")
	}
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", t.TempDir()+"/none")
	t.Setenv("AWS_CONFIG_FILE", t.TempDir()+"/none")
	asked := false
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { asked = true }))
	defer server.Close()
	t.Setenv("AWS_ENDPOINT_URL", server.URL)
	if _, err := Open("s3://backups"); !errors.Is(err, errNoCredentials) || asked {
		t.Errorf("err %v, asked %v", err, asked)
	}
	for _, name := range []string{"s3://", "s3://user:secret@host/x", "ftp://host/x", ""} {
		if _, err := Open(name); err == nil {
			t.Errorf("%q is opened", name)
		}
	}
}
