package ql3

import (
	"errors"
	"fmt"
	"slices"
	"testing"
)

// errorList has the methods of the error lists that predate errors.Join.
type errorList []error

func (l errorList) Error() string          { return "all tries failed" }
func (l errorList) WrappedErrors() []error { return l }
func (l errorList) As(target any) bool {
	return slices.ContainsFunc(l, func(err error) bool { return errors.As(err, target) })
}

func TestListsOfErrors(t *testing.T) {
	pool := openPool(t, 1)
	timeout, unsent, declined := errors.New("timeout"), NotSent(errors.New("refused")), Failed(errors.New("declined"))
	for name, test := range map[string]struct {
		err    error
		status Status
	}{
		"timeout, then refused":  {errors.Join(timeout, unsent), StatusUnknown},
		"refused, then timeout":  {fmt.Errorf("pay: %w", errors.Join(unsent, timeout)), StatusUnknown},
		"timeout, then declined": {errors.Join(timeout, declined), StatusUnknown},
		"refused and declined":   {errors.Join(unsent, declined), StatusUnknown},
		"older list":             {errorList{timeout, unsent}, StatusUnknown},
		"older list, refused":    {errorList{unsent, nil}, StatusNotSent},
		"always refused":         {errors.Join(unsent, unsent), StatusNotSent},
		"declared as a whole":    {NotSent(errors.Join(timeout, unsent)), StatusNotSent},
		"with a sentinel":        {NotSent(fmt.Errorf("%w: %w", errors.New("payment"), unsent)), StatusNotSent},
		"two tries in a message": {fmt.Errorf("%w; retry: %w", timeout, unsent), StatusUnknown},
	} {
		t.Run(name, func(t *testing.T) {
			request := newRequest()
			first, _ := Once(t.Context(), pool, request, returning("", test.err))
			expect(t, first.Status, test.status)
			again, _ := Once(t.Context(), pool, request, returning("", nil))
			expect(t, again.Status == StatusDone, test.status == StatusNotSent)
		})
	}
}
