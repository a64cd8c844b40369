// Package admin implements the commands on the node and the cluster, such as INFO, CONFIG, CLUSTER, RING and REPAIR.
// ServerSpecs, ClusterSpecs and OwnSpecs list them, and each has a file named after it.
package admin
