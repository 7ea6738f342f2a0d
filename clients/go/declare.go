package ql3

import (
	"cmp"
	"context"
	"errors"
	"sync"
)

// Failed declares that the action had no effect, and that this failure is final. Failed(nil) is nil.
// An undeclared error leaves the outcome unknown, because a request that timed out may have arrived.
//
// A declaration applies to one call of [Once]. The error that Once returns declares nothing to an enclosing Once.
func Failed(err error) error { return declare(err, "failed") }

// NotSent declares that nothing was sent, as when a connection was refused, so the action may be called again.
// NotSent(nil) is nil. Like [Failed], it applies to one call of [Once].
func NotSent(err error) error { return declare(err, "not_sent") }

// A declaration hides every declaration that it wraps.
type declaration struct {
	error
	outcome string
}

func (d *declaration) Unwrap() error { return d.error }

func declare(err error, outcome string) error {
	if err == nil {
		return nil
	}
	return &declaration{err, outcome}
}

// scope holds the declarations that nested calls have used. An action can get at them without going through the error of
// the nested Once, for example in a captured variable.
type scope struct {
	parent *scope
	used   sync.Map
}

type scopeKey struct{}

func newScope(ctx context.Context) (context.Context, *scope) {
	parent, _ := ctx.Value(scopeKey{}).(*scope)
	s := &scope{parent: parent}
	return context.WithValue(ctx, scopeKey{}, s), s
}

// outcomeOf is the outcome that the action's error declares. Joined declarations must agree.
func (s *scope) outcomeOf(err error) string {
	outcome := ""
	for _, d := range declarationsIn(err) {
		if _, nested := s.used.Load(d); nested || outcome != "" && outcome != d.outcome {
			outcome = "unknown"
		} else {
			outcome = d.outcome
		}
		for outer := s.parent; outer != nil; outer = outer.parent {
			outer.used.Store(d, nil)
		}
	}
	return cmp.Or(outcome, "unknown")
}

// declarationsIn returns the outermost declaration of each branch of an error tree.
func declarationsIn(err error) (found []*declaration) {
	switch node := err.(type) {
	case nil:
		return nil
	case *declaration:
		return []*declaration{node}
	case interface{ Unwrap() []error }:
		return declarationsInAll(node.Unwrap())
	case interface{ As(any) bool }: // multi-error packages that predate errors.Join
		if list, ok := err.(interface{ WrappedErrors() []error }); ok {
			return declarationsInAll(list.WrappedErrors())
		}
		var d *declaration
		if node.As(&d) {
			found = append(found, d)
		}
	}
	return append(found, declarationsIn(errors.Unwrap(err))...)
}

// Among separate failures, such as the tries of a retry loop, an undeclared one may have had an effect.
func declarationsInAll(branches []error) (found []*declaration) {
	for _, branch := range branches {
		declared := declarationsIn(branch)
		if branch != nil && len(declared) == 0 {
			found = append(found, &declaration{branch, "unknown"})
		}
		found = append(found, declared...)
	}
	return found
}
