// Simplifies regions with mapshaper several times. It prints the result and the lowest CPU time in
// seconds, because the first runs include JIT compilation.
//
//	node peer.mjs REGIONS SHARE
//
// REGIONS is a file with a FeatureCollection, and SHARE is the fraction of its points to keep.
import mapshaper from "mapshaper";
import { readFileSync } from "node:fs";

const runs = 5;
const { internal, cmd } = mapshaper;
const [file, share] = process.argv.slice(2);
const text = readFileSync(file, "utf8");

let seconds = Infinity, dataset;
for (let i = 0; i < runs; i++) {
  dataset = internal.importGeoJSON(JSON.parse(text), {});
  internal.buildTopology(dataset);
  const before = process.cpuUsage();
  cmd.simplify(dataset, { percentage: Number(share), keep_shapes: true });
  const { user, system } = process.cpuUsage(before);
  seconds = Math.min(seconds, (user + system) / 1e6);
}
const [{ content }] = internal.exportGeoJSON(dataset, {});
const shapes = JSON.parse(content).features.map(({ geometry }) =>
  !geometry ? [] : geometry.type === "Polygon" ? [geometry.coordinates] : geometry.coordinates);
process.stdout.write(JSON.stringify({ seconds, shapes }));
