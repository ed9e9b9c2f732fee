// Package demo generates sample data: the regions of a synthetic country (Regions), the listings
// that its residents sell (Listings), and the queries that they type (Queries). The same seed
// always generates the same data. The volumes and their geographic distribution are modeled on
// Korea.
package demo

import (
	"math"

	"dongne/full/internal/samplecountry"
	"dongne/full/search/shard"
)

// DefaultRegions is the default number of neighborhoods.
const DefaultRegions = samplecountry.DefaultRegions

// Each generator has its own random stream, so that they do not affect each other. Package
// samplecountry uses stream 1.
const (
	listingStream = iota + 2
	queryStream
)

// Regions returns n neighborhoods from package samplecountry.
func Regions(seed uint64, n int) []shard.Region {
	places := samplecountry.New(seed, n)
	regions := make([]shard.Region, len(places))
	for i, p := range places {
		lon, lat := p.LonLat()
		regions[i] = shard.Region{
			ID: p.ID, Name: p.Name, Parent: p.Province + " " + p.District,
			Lon: round5(lon), Lat: round5(lat),
			Documents: p.Listings, Queries: p.Searches, Users: p.People,
		}
		for _, other := range p.Neighbors {
			regions[i].Neighbors = append(regions[i].Neighbors, places[other].ID)
		}
	}
	return regions
}

// round5 rounds a coordinate to about a meter.
func round5(degrees float64) float64 { return math.Round(degrees*1e5) / 1e5 }
