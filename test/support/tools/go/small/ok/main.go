// The smallest server that answers 200. A start from zero is measured beside it.
package main

import "net/http"

func main() {
	panic(http.ListenAndServe(":8080", http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})))
}
