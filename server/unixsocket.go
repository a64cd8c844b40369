package server

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/user"
	"strconv"
	"time"

	"github.com/kindredkv/kindred/server/config"
)

// socketFile is the Unix socket for local clients.
type socketFile struct {
	net.Listener
	path string
	info fs.FileInfo
}

// listenFile creates the socket. It replaces a stale socket file, but not one that another process listens on.
func listenFile(c *config.Config) (*socketFile, error) {
	path := c.UnixSocket
	if info, err := os.Lstat(path); err == nil {
		if info.Mode()&fs.ModeSocket == 0 {
			return nil, fmt.Errorf("unixsocket: %q exists and is not a socket", path)
		}
		if conn, err := net.DialTimeout("unix", path, time.Second); err == nil {
			conn.Close()
			return nil, fmt.Errorf("unixsocket: another process listens at %q", path)
		}
		if err := os.Remove(path); err != nil {
			return nil, fmt.Errorf("unixsocket: %w", err)
		}
	}
	l, err := net.Listen("unix", path)
	if err != nil {
		return nil, fmt.Errorf("unixsocket: %w", err)
	}
	l.(*net.UnixListener).SetUnlinkOnClose(false) // the listener is closed earlier than the file is removed
	f := &socketFile{Listener: l, path: path}
	if f.info, err = os.Lstat(path); err == nil {
		err = f.permit(c)
	}
	if err != nil {
		f.remove()
		return nil, errors.Join(fmt.Errorf("unixsocket: %w", err), l.Close())
	}
	return f, nil
}

// permit sets the socket's group and permissions.
func (f *socketFile) permit(c *config.Config) error {
	if c.UnixSocketGroup != "" {
		group, err := user.LookupGroup(c.UnixSocketGroup)
		if err != nil {
			return err
		}
		id, err := strconv.Atoi(group.Gid)
		if err == nil {
			err = os.Chown(f.path, -1, id)
		}
		if err != nil {
			return err
		}
	}
	if c.UnixSocketPerm == 0 {
		return nil
	}
	return os.Chmod(f.path, fs.FileMode(c.UnixSocketPerm))
}

// remove removes the file, unless another process has replaced it.
func (f *socketFile) remove() {
	if f == nil {
		return
	}
	if now, err := os.Lstat(f.path); err == nil && os.SameFile(now, f.info) && now.ModTime().Equal(f.info.ModTime()) {
		_ = os.Remove(f.path) // the next start replaces it otherwise
	}
}
