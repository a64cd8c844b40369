// Package locks orders what works on the same keys at one node: steps, which take several keys at once, and
// single commands, which pass between them. It knows neither stores nor messages.
//
// Everybody joins the lines of all their keys at the same moment, and has their turn when they are the first in each. So nobody waits
// in a circle at one node. Among nodes there could be circles: a step that would wait for an older one is refused instead,
// lets go of what it has elsewhere, and comes again with the age that it has. The oldest is never refused.
// Waiting behind commands counts as waiting for the steps that those wait for.
package locks
