package main

import (
	"context"
	"log"
	"os"

	"github.com/jackc/pgx/v5/pgxpool"
)

// Added to examples/go/reconcile, this runs one round instead of its main function: DATABASE REQUEST ITEM URL.
func init() {
	db, err := pgxpool.New(context.Background(), os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	order := opsRequest{UID: os.Args[2], Component: os.Args[3], Candidate: "b", Phase: "Pending"}
	api := &apiServer{object: order, cache: order}
	log.Print((&reconciler{api, db, os.Args[4]}).Reconcile(context.Background(), "order"))
	os.Exit(map[string]int{"Succeed": 0, "Failed": 10, "Pending": 20}[api.object.Phase])
}
