// Broken is a version of chat that passes its probes and fails every other request.
package main

import (
	"fmt"
	"log"
	"net/http"
)

func main() {
	healthy := func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"service":"chat"}`) }
	http.HandleFunc("/health", healthy)
	http.HandleFunc("/health/process", healthy)
	http.HandleFunc("/ready", healthy)
	http.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "broken", http.StatusInternalServerError)
	})
	log.Fatal(http.ListenAndServe(":8082", nil))
}
