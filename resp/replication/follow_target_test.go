package replication

import (
	"bytes"
	"testing"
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

func TestWithoutACAEveryServerNeedsTheTargetsName(t *testing.T) {
	trust, err := new(Follower).tlsConfig(&Target{Host: "redis.example", Port: 6379}, "192.0.2.1:6379")
	if err != nil || trust.InsecureSkipVerify || trust.ServerName != "redis.example" {
		t.Errorf("a discovered server is verified with %+v, %v", trust, err)
	}
}
