package archive

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// pipedBucket returns a bucket whose requests go to serve, each over its own pipe. attempt counts from 1.
func pipedBucket(t *testing.T, serve func(attempt int32, r *http.Request, w io.Writer)) Storage {
	t.Setenv("AWS_ENDPOINT_URL_S3", "http://127.0.0.1:1")
	t.Setenv("AWS_REGION", "here")
	t.Setenv("AWS_ACCESS_KEY_ID", "ours")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	var attempts atomic.Int32
	storage, err := openBucket("s3://backups", func(context.Context, string, string) (net.Conn, error) {
		near, far := net.Pipe()
		context.AfterFunc(t.Context(), func() { _ = far.Close() })
		go func() {
			if r, err := http.ReadRequest(bufio.NewReader(far)); err == nil {
				serve(attempts.Add(1), r, far)
			}
		}()
		return near, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return storage
}

const uploaded = "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 0\r\n\r\n"

func TestStalledUploadIsRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := pipedBucket(t, func(attempt int32, r *http.Request, w io.Writer) {
			if attempt > 1 {
				_, _ = io.Copy(io.Discard, r.Body)
				_, _ = io.WriteString(w, uploaded)
			}
		})
		ctx, cancel := context.WithTimeout(t.Context(), 24*time.Hour)
		defer cancel()
		if err := b.Put(ctx, "file", make([]byte, 1<<20)); err != nil {
			t.Error(err)
		}
	})
}

func TestSlowUploadSucceeds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := pipedBucket(t, func(attempt int32, r *http.Request, w io.Writer) {
			if attempt > 1 {
				t.Error("the upload was started again")
			}
			for err := error(nil); err == nil; _, err = io.CopyN(io.Discard, r.Body, 4<<10) {
				time.Sleep(4 * time.Second) // fake time: the link carries 1 KiB per second
			}
			_, _ = io.WriteString(w, uploaded)
		})
		if err := b.Put(t.Context(), "file", make([]byte, 4<<20)); err != nil {
			t.Error(err)
		}
	})
}

func TestStalledResponsesFail(t *testing.T) {
	for status, request := range map[string]func(context.Context, Storage) error{
		"503 Slow Down": func(ctx context.Context, b Storage) error { return b.Delete(ctx, "file") },
		"200 OK":        func(ctx context.Context, b Storage) error { _, err := b.List(ctx, ""); return err },
	} {
		synctest.Test(t, func(t *testing.T) {
			b := pipedBucket(t, func(_ int32, _ *http.Request, w io.Writer) {
				_, _ = io.WriteString(w, "HTTP/1.1 "+status+"\r\nContent-Length: 100\r\n\r\n")
			})
			ctx, cancel := context.WithTimeout(t.Context(), 24*time.Hour)
			defer cancel()
			if err := request(ctx, b); err == nil || ctx.Err() != nil {
				t.Errorf("%s: the request ended with %v, its context with %v", status, err, ctx.Err())
			}
		})
	}
}
