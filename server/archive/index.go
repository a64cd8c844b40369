package archive

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"

	"github.com/klauspost/compress/zstd"

	"github.com/kindredkv/kindred/cluster/backup"
	"github.com/kindredkv/kindred/internal/wire"
)

// Hash is the content address of a file.
type Hash [sha256.Size]byte

func (h Hash) String() string { return hex.EncodeToString(h[:]) }

// HashOf is the hash of a file.
func HashOf(data []byte) Hash { return sha256.Sum256(data) }

// Index maps the buckets of a backup to packs.
type Index struct {
	// Packs are the packs that the backup references.
	Packs []Pack
	// Buckets are the non-empty buckets, in order.
	Buckets []Entry
}

// Pack is a file with objects.
type Pack struct {
	Hash Hash
	Size uint32
	// Buckets is the number of buckets that it was written with. Some may have been superseded since.
	Buckets uint32
}

// Entry locates one bucket.
type Entry struct {
	Bucket backup.Bucket
	// Stamp is a hash of the bucket's contents, or 0 if unknown.
	Stamp uint64
	// Packs are the positions in Index.Packs of the packs that hold it, in order. Usually there is one.
	Packs []uint32
}

// encode serializes and compresses the index: the numbers of packs and buckets; each pack's hash, size and bucket
// count; then each bucket's number, stamp, pack count and pack positions. Stamps take 8 bytes, other integers 4.
func (x *Index) encode() []byte {
	b := binary.BigEndian.AppendUint32(nil, uint32(len(x.Packs)))
	b = binary.BigEndian.AppendUint32(b, uint32(len(x.Buckets)))
	for _, p := range x.Packs {
		b = append(b, p.Hash[:]...)
		b = binary.BigEndian.AppendUint32(b, p.Size)
		b = binary.BigEndian.AppendUint32(b, p.Buckets)
	}
	for _, e := range x.Buckets {
		b = binary.BigEndian.AppendUint32(b, uint32(e.Bucket))
		b = binary.BigEndian.AppendUint64(b, e.Stamp)
		b = binary.BigEndian.AppendUint32(b, uint32(len(e.Packs)))
		for _, p := range e.Packs {
			b = binary.BigEndian.AppendUint32(b, p)
		}
	}
	return pack(b)
}

func decodeIndex(data []byte) (*Index, error) {
	b, err := unpack(data)
	if err != nil {
		return nil, err
	}
	r := wire.NewReader(b)
	packs, buckets := r.Uint32(), r.Uint32()
	x := &Index{}
	for range packs {
		var p Pack
		copy(p.Hash[:], r.Take(sha256.Size))
		p.Size, p.Buckets = r.Uint32(), r.Uint32()
		if r.Failed() {
			break
		}
		x.Packs = append(x.Packs, p)
	}
	for range buckets {
		e := Entry{Bucket: backup.Bucket(r.Uint32()), Stamp: r.Uint64()}
		for range r.Uint32() {
			e.Packs = append(e.Packs, r.Uint32())
			if r.Failed() {
				break
			}
		}
		if r.Failed() || e.Bucket >= backup.Buckets {
			return nil, fmt.Errorf("%w: an index that ends early", ErrDamaged)
		}
		for _, p := range e.Packs {
			if p >= packs {
				return nil, fmt.Errorf("%w: an index names what it has not", ErrDamaged)
			}
		}
		x.Buckets = append(x.Buckets, e)
	}
	if !r.Done() {
		return nil, fmt.Errorf("%w: no index", ErrDamaged)
	}
	return x, nil
}

var (
	encoder, _ = zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(2))
	decoder, _ = zstd.NewReader(nil, zstd.WithDecoderConcurrency(2), zstd.WithDecoderMaxMemory(1<<30))
)

// pack compresses the contents of a file.
func pack(b []byte) []byte { return encoder.EncodeAll(b, nil) }

func unpack(data []byte) ([]byte, error) {
	b, err := decoder.DecodeAll(data, nil)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return b, nil
}
