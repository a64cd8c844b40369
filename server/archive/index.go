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

// Hash names a file by what is in it.
type Hash [sha256.Size]byte

func (h Hash) String() string { return hex.EncodeToString(h[:]) }

// HashOf is the hash of a file.
func HashOf(data []byte) Hash { return sha256.Sum256(data) }

// Index tells where the objects of a backup are.
type Index struct {
	// Packs are the files that it names.
	Packs []Pack
	// Buckets are those that had anything, in order.
	Buckets []Entry
}

// Pack is a file with objects.
type Pack struct {
	Hash Hash
	Size uint32
	// Buckets is how many it was written with. Those that have changed since are somewhere else as well.
	Buckets uint32
}

// Entry is where a bucket is.
type Entry struct {
	Bucket backup.Bucket
	// Stamp stands for what the bucket had: with the same one it has the same. 0 stands for nothing.
	Stamp uint64
	// Packs are those that have it, by their places in Index.Packs, in order. Most often it is one.
	Packs []uint32
}

// encode has the numbers of packs and buckets (4 bytes each), then of each pack the hash, size and buckets (4 each), and of each bucket its number (4), stamp (8), the number of
// packs (4) and these (4 each). All of it is compressed.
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

// pack compresses what is to be a file.
func pack(b []byte) []byte { return encoder.EncodeAll(b, nil) }

func unpack(data []byte) ([]byte, error) {
	b, err := decoder.DecodeAll(data, nil)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return b, nil
}
