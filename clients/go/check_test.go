package ql3

import (
	"context"
	"errors"
	"testing"
)

func TestCheckOfAValue(t *testing.T) {
	pool, request := openPool(t, 1), newRequest()
	lost := returning(0, errors.New("timeout"))
	found := func(context.Context) (int, bool, error) { return 49, true, nil }
	_, result, _ := OnceJSON(t.Context(), pool, request, lost, found)
	expect(t, result.Status, StatusUnknown)
	_, result, _ = OnceJSON(t.Context(), pool, request, lost, func(context.Context) (int, bool, error) { panic("broken") })
	expect(t, result.Status, StatusUnknown)
	_, result, _ = OnceJSON(t.Context(), pool, request, lost, found, found)
	expect(t, result.Status, StatusNotSent)

	ofAnotherType := newRequest()
	Once(t.Context(), pool, ofAnotherType, returning("ch_1", nil))
	for _, each := range []Request{request, request, ofAnotherType} {
		value, result, err := OnceJSON(t.Context(), pool, each, lost, found)
		expect(t, err, nil)
		expect(t, value, 49)
		expect(t, result.IsOmitted(), false)
	}
}
