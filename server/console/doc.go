// Package console is the web console for monitoring and operating a cluster.
//
// It keeps no statistics of its own. The browser calls one route, /console/run, which runs commands on any node as the
// logged-in user and returns the replies as JSON. A user can therefore see and change exactly what they could over
// RESP. The Backend is a node, or the demo with its five nodes.
//
//	console.go  the routes
//	guard.go    security headers and origin checks
//	session.go  login sessions
//	run.go      runs commands and encodes their replies
//	web/        plain HTML, CSS and ES modules, embedded without a build step
//
// Keys and values are bytes. In JSON, in both directions, each byte is one character from U+0000 to U+00FF.
package console
