package store

// kinds are the stores that STORE can select. To add one, write a file that declares a kind and
// list it here. This file contains nothing else, because the command "take", which copies a service
// into a module of its own, replaces the file.
var kinds = []*kind{fileKind, postgresKind, etcdKind, dynamodbKind}
