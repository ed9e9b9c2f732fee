package store_test

// engines are the shared stores to test. This file contains nothing else, because take replaces it.
var engines = []engine{postgresEngine, etcdEngine, dynamodbEngine}
