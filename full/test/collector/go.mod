module dongne/full/test/collector

go 1.27.0

require (
	dongne/full v0.0.0-00010101000000-000000000000
	github.com/google/go-cmp v0.7.0
	github.com/twmb/franz-go v1.22.6
	github.com/twmb/franz-go/pkg/kadm v1.20.1
	github.com/twmb/franz-go/pkg/kfake v0.0.0-20260918054303-01f206a7e32c
	github.com/twmb/franz-go/pkg/kmsg v1.15.3
)

require (
	github.com/klauspost/compress v1.21.0 // indirect
	github.com/pierrec/lz4/v4 v4.2.1 // indirect
)

replace dongne/full => ../..
