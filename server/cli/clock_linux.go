package cli

import "golang.org/x/sys/unix"

// clockSynchronized reports whether the kernel considers its clock synchronized; nil if unknown.
func clockSynchronized() *bool {
	state, err := unix.Adjtimex(&unix.Timex{})
	if err != nil {
		return nil
	}
	right := state != unix.TIME_ERROR
	return &right
}
