module dongne/full/examples/graphql

go 1.27.0

replace dongne/full => ../..

require (
	dongne/full v0.0.0-00010101000000-000000000000
	github.com/Khan/genqlient v0.8.1
	github.com/google/go-cmp v0.7.0
	github.com/graph-gophers/graphql-go v1.11.3
	github.com/vektah/gqlparser/v2 v2.5.69
)

require github.com/google/uuid v1.6.0 // indirect
