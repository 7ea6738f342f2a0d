package ql3

import (
	"bytes"
	"encoding/json"
	"strconv"
	"strings"
)

// number is a JSON number without its spelling, so that 1.50 equals 15e-1.
type number struct {
	value  float64
	digits string
}

// A float64 is written with at most this many digits.
const floatDigits = 17

// hasRounded compares a stored document with the encoding of the value that was decoded from it. A number was rounded if it
// has been replaced by its nearest float. One that is merely missing belongs to a field that the type does not have.
func hasRounded(stored, decoded []byte) bool {
	surplus, exact := map[number]int{}, map[number]bool{}
	for _, text := range numbersIn(stored) {
		n := numberOf(text)
		surplus[n]--
		// A shorter fraction is a float already, which its type may spell or convert in its own way.
		exact[n] = exact[n] || !strings.ContainsAny(text.String(), ".eE") || len(n.digits) > floatDigits
	}
	for _, text := range numbersIn(decoded) {
		surplus[numberOf(text)]++
	}
	missing := map[float64]bool{}
	for n, count := range surplus {
		if count < 0 && exact[n] {
			single, _ := strconv.ParseFloat(strconv.FormatFloat(n.value, 'g', -1, 32), 64)
			missing[n.value], missing[single] = true, true
		}
	}
	for n, count := range surplus {
		if count > 0 && missing[n.value] {
			return true
		}
	}
	return false
}

// encodeAgain returns nothing for a value that cannot be encoded. Its MarshalJSON may need a field that was never stored,
// and panic without it.
func encodeAgain(value any) (document []byte) {
	defer func() { _ = recover() }()
	document, _ = json.Marshal(value)
	return document
}

func numberOf(text json.Number) number {
	value, _ := text.Float64() // infinite if it is out of range
	mantissa, _, _ := strings.Cut(strings.ToLower(text.String()), "e")
	return number{value, strings.Trim(strings.Replace(mantissa, ".", "", 1), "-0")}
}

func numbersIn(document []byte) (found []json.Number) {
	decoder := json.NewDecoder(bytes.NewReader(document))
	decoder.UseNumber()
	for {
		token, err := decoder.Token()
		if err != nil {
			return found
		}
		if text, ok := token.(json.Number); ok {
			found = append(found, text)
		}
	}
}
