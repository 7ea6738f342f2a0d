// An operator that switches a database over, once, although its reconcile loop runs again whenever something went wrong.
package main

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"ql3.invalid/ql3"
)

// See docs/4-at-most-once/dispatch.md#choosing-the-outcome.
var temporary = []int{401, 403, 429}
var rejected = []int{400, 402, 404, 405, 413, 415, 422}

// The client sends each request once, because the result of a second one says nothing about the first. So it follows no redirect,
// and reuses no connection: if a reused one breaks, net/http resends a GET, or any request that has an Idempotency-Key.
var client = &http.Client{
	Timeout:       20 * time.Second, // less than the 30 s that Kubernetes gives a pod to end
	Transport:     &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true, TLSHandshakeTimeout: 10 * time.Second},
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}

type reconciler struct {
	api *apiServer
	db  *pgxpool.Pool
	url string // where the database takes the order to switch over
}

// Reconcile runs again after every error, in this replica or another.
func (r *reconciler) Reconcile(ctx context.Context, name string) error {
	ops := r.api.Get(name)
	if ops.Phase != "Pending" {
		return nil
	}
	// The object's UID: the same in each round, another one for the next order of the same name.
	request := ql3.Request{UID: ops.UID, Item: ops.Component, Action: "switchover", Arguments: map[string]string{"candidate": ops.Candidate}}
	result, err := r.post(ctx, request, ops.Candidate)
	switch {
	case err == nil:
		ops.Phase = "Succeed"
	case result.Status == ql3.StatusFailed, result.Status == ql3.StatusDoneBefore: // also an operator's not_sent, which closes the item
		ops.Phase = "Failed"
	default: // another replica has it, or nobody knows yet: look again later
		return err
	}
	ops.Message = result.Detail
	return r.api.UpdateStatus(ops) // a conflict costs another round, and no second switchover
}

// post sends one HTTP request at most once. A second request needs its own item.
func (r *reconciler) post(ctx context.Context, request ql3.Request, body string) (ql3.Result, error) {
	address := r.url + "?" + url.Values{"order": {request.UID + "/" + request.Item}}.Encode() // for the check
	return ql3.Once(ctx, r.db, request, func(ctx context.Context) (string, error) {
		// A deploy cancels ctx, but an order that is cut off has an unknown outcome. The client's timeout limits it instead.
		order, err := http.NewRequestWithContext(context.WithoutCancel(ctx), http.MethodPost, address, strings.NewReader(body))
		if err != nil {
			return "", ql3.Failed(err)
		}
		answer, err := client.Do(order)
		if dial := new(net.OpError); errors.As(err, &dial) && dial.Op == "dial" {
			return "", ql3.NotSent(err) // nothing went out, so the next round may call
		}
		if err != nil {
			return "", err // it may have arrived
		}
		defer answer.Body.Close()
		switch {
		case answer.StatusCode/100 == 2:
			return answer.Status, nil
		case slices.Contains(temporary, answer.StatusCode):
			return "", ql3.NotSent(errors.New(answer.Status))
		case slices.Contains(rejected, answer.StatusCode):
			return "", ql3.Failed(errors.New(answer.Status))
		}
		return "", errors.New(answer.Status)
	}, func(ctx context.Context) (string, bool, error) { return find(ctx, address) })
}

// find asks whether this very order has arrived. That its candidate is the primary could have another cause.
func find(ctx context.Context, address string) (string, bool, error) {
	question, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return "", false, err
	}
	answer, err := client.Do(question)
	if err != nil {
		return "", false, err
	}
	defer answer.Body.Close()
	return answer.Status, answer.StatusCode == http.StatusOK, nil
}
