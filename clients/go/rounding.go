package ql3

import (
	"bytes"
	"encoding/json"
	"strings"
)

// number is a JSON number without its spelling, so that 1.50 equals 15e-1. A number and its rounded form have the same
// coarse value, and different digits.
type number struct {
	coarse float32
	digits string
}

// hasRounded compares a stored document with the encoding of the value that was decoded from it. A number was rounded if it
// has been replaced by a close one. One that is merely missing belongs to a field that the type does not have.
func hasRounded(stored, decoded []byte) bool {
	surplus := map[number]int{}
	for _, n := range numbersIn(stored) {
		surplus[n]--
	}
	for _, n := range numbersIn(decoded) {
		surplus[n]++
	}
	missing := map[float32]bool{}
	for n, count := range surplus {
		if count < 0 {
			missing[n.coarse] = true
		}
	}
	for n, count := range surplus {
		if count > 0 && missing[n.coarse] {
			return true
		}
	}
	return false
}

func numbersIn(document []byte) (found []number) {
	decoder := json.NewDecoder(bytes.NewReader(document))
	decoder.UseNumber()
	for {
		token, err := decoder.Token()
		if err != nil {
			return found
		}
		if text, ok := token.(json.Number); ok {
			value, _ := text.Float64() // infinite if it is out of range
			mantissa, _, _ := strings.Cut(strings.ToLower(text.String()), "e")
			found = append(found, number{float32(value), strings.Trim(strings.Replace(mantissa, ".", "", 1), "-0")})
		}
	}
}
