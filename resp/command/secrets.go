package command

// Secrets returns a function that reports whether argument i of a command must be redacted. The arguments may be
// invalid.
type Secrets func(h *Handler, args [][]byte) func(i int) bool

// SecretsOf applies the Secrets of a command, for MONITOR and the logs of commands.
func (h *Handler) SecretsOf(args [][]byte) func(i int) bool {
	if spec := h.table.Find(args); spec != nil && spec.Secrets != nil {
		return spec.Secrets(h, args)
	}
	return func(int) bool { return false }
}

// SecretsFrom redacts all arguments from a position on.
func SecretsFrom(first int) Secrets {
	return func(*Handler, [][]byte) func(int) bool { return func(i int) bool { return i >= first } }
}

// SecretsAfter redacts the values of options, which begin at a position. values has their number for each option.
func SecretsAfter(first int, values map[string]int) Secrets {
	return func(_ *Handler, args [][]byte) func(int) bool {
		return func(i int) bool {
			for option, n := range values {
				for at := max(first, i-n); at < i; at++ {
					if EqualFold(args[at], option) {
						return true
					}
				}
			}
			return false
		}
	}
}
