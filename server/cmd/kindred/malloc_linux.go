//go:build cgo

package main

// With cgo, Pebble takes its blocks from malloc. glibc gives each thread an arena, and goroutines move between threads,
// so each arena would grow towards the size of the block cache. The limit is set before the runtime starts threads.

/*
#include <malloc.h>
#include <stdlib.h>

__attribute__((constructor)) static void limit_arenas(void) {
#ifdef M_ARENA_MAX
	if (getenv("MALLOC_ARENA_MAX") == NULL) mallopt(M_ARENA_MAX, 1);
#endif
}
*/
import "C"
