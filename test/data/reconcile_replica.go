package main

import (
	"context"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"
	"ql3.invalid/ql3"
)

// Added to examples/go/reconcile, this reconciles the rows of the table ops instead of running its main function: DATABASE URL.
func init() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	db, err := ql3.Open(ctx, os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
		rows, _ := db.Query(ctx, "SELECT uid FROM ops WHERE phase = 'Pending' ORDER BY random() LIMIT 20")
		pending, _ := pgx.CollectRows(rows, pgx.RowTo[string])
		for _, uid := range pending {
			order := opsRequest{UID: uid, Component: "db", Candidate: "b", Phase: "Pending"}
			api := &apiServer{object: order, cache: order}
			if (&reconciler{api, db, os.Args[2]}).Reconcile(ctx, uid) == nil {
				db.Exec(ctx, "UPDATE ops SET phase = $1 WHERE uid = $2", api.object.Phase, uid)
			}
		}
	}
	os.Exit(0)
}
