package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
)

// opsRequest is an order to switch over, as a custom resource has it.
type opsRequest struct {
	UID, Component, Candidate string
	Phase, Message            string
	resourceVersion           int
}

// apiServer is as much of Kubernetes as matters here: a controller reads from a cache that may be behind, and whoever writes
// what has changed since it was read is refused.
type apiServer struct{ object, cache opsRequest }

func (a *apiServer) Get(string) opsRequest { return a.cache }

func (a *apiServer) UpdateStatus(ops opsRequest) error {
	if ops.resourceVersion != a.object.resourceVersion {
		return errors.New("conflict: the object has been modified")
	}
	ops.resourceVersion++
	a.object = ops
	return nil
}

// reconcile 'host=... user=...' UID URL
//
// Somebody has put a label on the object, and the cache doesn't know yet. So the first round can't write the status after its
// call, and the second finds the object Pending, as if nothing had been sent.
func main() {
	// A signal ends the loop, but only after the round, so that its outcome is stored.
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()
	db, err := pgxpool.New(context.Background(), os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	defer db.Close()
	order := opsRequest{UID: os.Args[2], Component: "mssql", Candidate: "mssql-1", Phase: "Pending"}
	api := &apiServer{object: order, cache: order}
	api.object.resourceVersion++
	operator := &reconciler{api, db, os.Args[3]}
	for round := 1; api.cache.Phase == "Pending" && ctx.Err() == nil; round++ {
		err := operator.Reconcile(ctx, "switch-to-mssql-1")
		api.cache = api.object
		fmt.Printf("round %d: %s, error: %v\n", round, api.object.Phase, err)
		if err != nil {
			time.Sleep(100 * time.Millisecond)
		}
	}
}
