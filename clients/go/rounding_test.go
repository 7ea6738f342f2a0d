package ql3

import (
	"encoding/json"
	"reflect"
	"testing"
)

// repeatAs stores a document, and returns what a repeat with the type T reports.
func repeatAs[T any](t *testing.T, document string) string {
	pool, request := openPool(t, 1), newRequest()
	_, _, err := OnceJSON(t.Context(), pool, request, returning(json.RawMessage(document), nil))
	expect(t, err, nil)
	var zero T
	value, result, err := OnceJSON(t.Context(), pool, request, returning(zero, nil))
	expect(t, err, nil)
	expect(t, reflect.DeepEqual(value, zero), result.IsOmitted())
	return result.Omitted
}

func TestRepeatReportsRounding(t *testing.T) {
	expect(t, repeatAs[map[string]any](t, `{"id": 1326871429185310721}`), "wrong_type")
	expect(t, repeatAs[any](t, `[{"ids": [1, -9007199254740993]}]`), "wrong_type")
	expect(t, repeatAs[any](t, `[1326871429185310721, 1326871429185310700]`), "wrong_type")
	expect(t, repeatAs[any](t, `0.12345678901234567890123`), "wrong_type")
	expect(t, repeatAs[struct{ ID float64 }](t, `{"id": 9007199254740993}`), "wrong_type")
	expect(t, repeatAs[float32](t, `16777217`), "wrong_type")
	expect(t, repeatAs[struct {
		ID   int64
		Copy any
	}](t, `{"ID": 1326871429185310721, "Copy": 1326871429185310721}`), "wrong_type")
}

func TestRepeatKeepsWholeNumbers(t *testing.T) {
	expect(t, repeatAs[any](t, `[9007199254740992, 0.1, 1.50, 15E-1, 100, 1e2, -0.0, 1e+21, 5e-324, 1.7976931348623157e308]`), "")
	expect(t, repeatAs[any](t, `{"float64(1<<60)": 1152921504606847000, "id": "1326871429185310721"}`), "")
	expect(t, repeatAs[map[string]uint64](t, `{"id": 18446744073709551615}`), "")
	expect(t, repeatAs[[]json.Number](t, `[1326871429185310721, 1e999]`), "")
	expect(t, repeatAs[float32](t, `0.1`), "")
	expect(t, repeatAs[map[string]any](t, `{"price": 19.989999999999998}`), "")
	expect(t, repeatAs[struct{ Cents, Added int }](t, `{"cents": 1200, "dropped": 1326871429185310721}`), "")
}

// renewed stands for a time that UnmarshalJSON computes anew.
type renewed int64

func (r *renewed) UnmarshalJSON([]byte) error {
	*r = 1799136001
	return nil
}

func TestRepeatKeepsAComputedNumber(t *testing.T) {
	expect(t, repeatAs[renewed](t, `1799136000`), "")
}

type linkedReceipt struct {
	ID   string
	link *string
}

func (r linkedReceipt) MarshalJSON() ([]byte, error) { return json.Marshal(r.ID + *r.link) }

func TestRepeatSurvivesMarshalJSON(t *testing.T) {
	expect(t, repeatAs[linkedReceipt](t, `{"ID": "ch_71"}`), "")
}
