// Command chaos runs a cluster of real kindred processes under load while it kills, pauses, partitions, slows and wipes
// nodes and fills their disks. It then checks the clients' history against docs/guarantees.md, above all that no
// acknowledged write is lost. DESIGN.md has the invariants and the design.
//
// Each node has its own network namespace, and an ext4 file system in a loop-mounted image. Traffic is routed through
// this program's namespace, where nftables creates partitions and a TUN device delays and drops packets, including UDP
// and handshakes, without needing tc netem. Everything runs in network, mount and PID namespaces that end with the
// program, so at worst a directory is left behind, which the next run removes.
//
// A seed determines the plan: a list of rounds with one or two faults each. Nodes sync before they acknowledge, so a
// kill or power failure may lose nothing. Stores are wiped or rolled back one at a time (W−1), and the replicas must
// converge before the next.
//
// Start reading at fault.go for the faults, client.go for the workload and check.go for the checker. libraries.go has
// a second workload, of real lock and job libraries.
package main
