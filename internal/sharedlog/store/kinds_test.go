package store_test

// engines are the shared stores to test. This file contains nothing else, because the take command
// replaces it.
var engines = []engine{postgresEngine, etcdEngine, dynamodbEngine}
