package glob

import (
	"math/rand/v2"
	"strings"
	"testing"
)

// reference matches by dynamic programming.
func reference(pattern, name string, fold bool) bool {
	reached := make([]bool, len(name)+1) // the prefixes of name that the pattern so far matches
	reached[0] = true
	for p := 0; p < len(pattern); {
		if pattern[p] == '*' {
			for n := range len(name) {
				reached[n+1] = reached[n+1] || reached[n]
			}
			p++
			continue
		}
		for n := len(name); n > 0; n-- {
			_, ok := matchOne(pattern, p, name[n-1], fold)
			reached[n] = ok && reached[n-1]
		}
		reached[0] = false
		p, _ = matchOne(pattern, p, 0, fold)
	}
	return reached[len(name)]
}

func TestSegmentsEqualReference(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	matches := 0
	const rounds = 2000
	for range rounds {
		name := []byte(strings.Repeat("a", 1+rng.IntN(400)))
		for range rng.IntN(6) {
			name[rng.IntN(len(name))] = "bA*"[rng.IntN(3)]
		}
		var pattern strings.Builder
		wild := rng.IntN(2) * 4
		for n := rng.IntN(len(name)); n < len(name); n++ {
			switch draw := rng.IntN(200); {
			case draw < 2:
				pattern.WriteString("*")
				n += rng.IntN(20) - 1
			case draw < 2+wild:
				pattern.WriteString([]string{"?", "[a-b]", "[^b]", `[*\A]`}[draw-2])
			default:
				pattern.WriteString(strings.ReplaceAll(string(name[n]), "*", `\*`))
			}
		}
		pattern.WriteString([]string{"", "*", "?*", "b*", `\`, "[a"}[rng.IntN(6)])
		text, fold := pattern.String(), rng.IntN(2) == 0
		name = append(name, "aab"[:rng.IntN(4)]...)
		want := reference("*"+text, string(name), fold)
		if matchSegments(text, string(name), fold) != want || match("*"+text, string(name), fold) != want {
			t.Fatalf("*%s on %s, fold %t: want %t", text, name, fold, want)
		}
		if want {
			matches++
		}
	}
	if matches < rounds/10 || matches > rounds*9/10 {
		t.Errorf("%d of %d match", matches, rounds)
	}
}

// By backtracking the literal ones would take hours.
func TestLongPatterns(t *testing.T) {
	for _, c := range []struct {
		element string
		n       int
	}{{"a", 1 << 20}, {`\a`, 1 << 20}, {"?", 32 << 10}, {"[a]", 10 << 10}} {
		body, name := strings.Repeat(c.element, c.n)+"b", strings.Repeat("a", 2*c.n)
		for _, pattern := range []string{"*" + body, "*" + body + "*"} {
			if Match(pattern, name) || !Match(pattern, name+"b") {
				t.Errorf("%d times %s: wrong answer", c.n, c.element)
			}
		}
	}
}

// Other nodes and ACL files may bring patterns that Check has not seen.
func TestComplexPatternsGetTheRightAnswer(t *testing.T) {
	pattern, name := "*"+strings.Repeat("a?", 15000)+"b*", strings.Repeat("a", 200_000)
	if Match(pattern, name) || !Match(pattern, name+"b") {
		t.Error("wrong answer")
	}
}

func TestCheck(t *testing.T) {
	most := strings.Repeat("?", maxWild)
	for name, c := range map[string]struct {
		pattern string
		want    error
	}{
		"at the limit":   {"*" + most + "*", nil},
		"beyond it":      {"*" + most + "a*", ErrTooComplex},
		"in many parts":  {strings.Repeat("*[a-z]0123456789abcdef", 200) + "*", ErrTooComplex},
		"short parts":    {strings.Repeat("*a?", 10_000), nil},
		"at both ends":   {most + most + "*" + most + most, nil},
		"literal":        {"*" + strings.Repeat(`a\?`, 10_000) + "*", nil},
		"escaped a star": {"*" + most + `\*` + most, nil},
	} {
		if got := Check(c.pattern); got != c.want {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}
