package transport

import (
	"errors"
	"fmt"
)

var (
	// ErrNotSent means that the peer provably never received the request: there was no connection, the queue was full,
	// or the connection broke before the last byte of the frame was handed to the network. The request can be sent
	// elsewhere without running twice.
	ErrNotSent = errors.New("request was not sent")
	// ErrLost means that the connection broke after the whole request may have been sent and before its reply arrived.
	// The outcome is unknown.
	ErrLost = errors.New("connection was lost while waiting for the reply")
	// ErrTimeout means that no reply arrived within the call's timeout. The outcome is unknown: the request may be
	// running, or still in transit.
	ErrTimeout = errors.New("no reply in time")
	// ErrReplyTooLarge means that the peer served the request, but the reply exceeded its size limits.
	ErrReplyTooLarge = errors.New("reply is longer than a message may be")
)

// The causes of ErrNotSent, preallocated so that refusing a call does not allocate.
var (
	errNoPeer       = fmt.Errorf("%w: not a peer", ErrNotSent)
	errNoConnection = fmt.Errorf("%w: no connection", ErrNotSent)
	errQueueFull    = fmt.Errorf("%w: the queue for this peer is full", ErrNotSent)
	errTooLong      = fmt.Errorf("%w: longer than a message may be", ErrNotSent)
	errStalled      = fmt.Errorf("%w: the peer did not read all of it in time", ErrNotSent)
)

// Why a connection ended, for the log.
var (
	errOffline     = errors.New("this node is offline")
	errNoHeartbeat = errors.New("no heartbeat from the peer")
	errSlowReader  = errors.New("the peer does not read its replies")
	errRefused     = errors.New("the node was removed from the cluster")
	errReplaced    = errors.New("replaced by a newer connection of the same peer")
	errClosed      = errors.New("closed")
)
