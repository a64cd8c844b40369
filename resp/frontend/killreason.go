package frontend

// killReason says why the server closes a connection.
type killReason uint8

const (
	byKill     killReason = iota // CLIENT KILL
	byShutdown                   // Shutdown timed out
	byTimeout                    // idle timeout
	byQuery                      // query buffer limit
	byOutput                     // output buffer limit
	byMemory                     // limit on the total memory of all connections
)

var killReasonText = [...]string{
	byKill: "killed", byShutdown: "shutdown",
	byTimeout: "idle", byQuery: "query buffer limit", byOutput: "output buffer limit",
	byMemory: "memory of all clients",
}

func (c killReason) String() string { return killReasonText[c] }
