package server

import "github.com/prometheus/client_golang/prometheus"

// serialMetrics returns the metrics of serial keys and ordered writes.
func serialMetrics() []metric {
	const counter, gauge = prometheus.CounterValue, prometheus.GaugeValue
	return []metric{
		newMetric("serial_slots_led", "Slots whose serial commands this node has ordered last.", gauge,
			func(n *Node) float64 { return float64(n.cluster.SerialStatus().Led) }),
		newMetric("serial_slots_without_majority", "Slots whose serial keys this node cannot serve.", gauge,
			func(n *Node) float64 { return float64(n.cluster.SerialStatus().WithoutMajority) }),
		newMetric("serial_slots_closed", "Slots that this node has closed after a loss of stores.", gauge,
			func(n *Node) float64 { return float64(n.cluster.SerialStatus().Closed) }),
		newMetric("serial_commands_total", "Serial commands and transactions that began here.", counter,
			func(n *Node) float64 { return float64(n.cluster.SerialStatus().Commands) }),
		newMetric("serial_refused_total", "Those that failed with CLUSTERDOWN.", counter,
			func(n *Node) float64 { return float64(n.cluster.SerialStatus().Refused) }),
		newMetric("serial_in_doubt_total", "Those that failed with NOQUORUM.", counter,
			func(n *Node) float64 { return float64(n.cluster.SerialStatus().InDoubt) }),
		newMetric("serial_rounds_total", "Quorum rounds of this node as a leader.", counter,
			func(n *Node) float64 { return float64(n.cluster.SerialStatus().Rounds) }),
		newMetric("serial_takeovers_total", "Times that this node became a replica group's leader.", counter,
			func(n *Node) float64 { return float64(n.cluster.SerialStatus().Takeovers) }),
		newMetric("ordered_commands_total", "Ordinary commands and transactions sent from here for a vote.", counter,
			func(n *Node) float64 { return float64(n.cluster.Stats().Ordered.Commands) }),
		newMetric("ordered_fallbacks_total", "Those that then ran as leaderless writes.", counter,
			func(n *Node) float64 { return float64(n.cluster.Stats().Ordered.Unordered) }),
		newMetric("ordered_rounds_total", "Votes on ordered writes that this node has led.", counter,
			func(n *Node) float64 { return float64(n.cluster.Stats().Ordered.Rounds) }),
		newMetric("ordered_takeovers_total", "Times that this node became their leader in a replica group.", counter,
			func(n *Node) float64 { return float64(n.cluster.Stats().Ordered.Takeovers) }),
	}
}
