// Runs the peers that need Node.js. Each task runs several times and prints the lowest CPU time in
// seconds, because the first runs include JIT compilation.
//
//	node peers.mjs triangles POINTS          d3-delaunay; POINTS is a file of x and y as doubles
//	node peers.mjs simplify REGIONS SHARE    mapshaper; REGIONS is a FeatureCollection, and SHARE is
//	                                         the fraction of its points to keep
import { Delaunay } from "d3-delaunay";
import mapshaper from "mapshaper";
import { readFileSync } from "node:fs";

const runs = 5;

// timeFastestRun calls work(prepare()) several times. It returns the last result, and the lowest
// CPU time of a call of work.
function timeFastestRun(prepare, work) {
  let seconds = Infinity, result;
  for (let i = 0; i < runs; i++) {
    const input = prepare();
    const before = process.cpuUsage();
    result = work(input);
    const { user, system } = process.cpuUsage(before);
    seconds = Math.min(seconds, (user + system) / 1e6);
  }
  return { seconds, result };
}

const tasks = {
  triangles(file) {
    const bytes = readFileSync(file);
    const points = new Float64Array(bytes.buffer.slice(bytes.byteOffset, bytes.byteOffset + bytes.byteLength));
    const { seconds, result } = timeFastestRun(() => points, (points) => new Delaunay(points));
    return { seconds, triangles: result.triangles.length / 3 };
  },
  simplify(file, share) {
    const { internal, cmd } = mapshaper;
    const text = readFileSync(file, "utf8");
    const prepare = () => {
      const dataset = internal.importGeoJSON(JSON.parse(text), {});
      internal.buildTopology(dataset);
      return dataset;
    };
    const { seconds, result } = timeFastestRun(prepare, (dataset) => {
      cmd.simplify(dataset, { percentage: Number(share), keep_shapes: true });
      return dataset;
    });
    const [{ content }] = internal.exportGeoJSON(result, {});
    const shapes = JSON.parse(content).features.map(({ geometry }) =>
      !geometry ? [] : geometry.type === "Polygon" ? [geometry.coordinates] : geometry.coordinates);
    return { seconds, shapes };
  },
};

const [name, ...rest] = process.argv.slice(2);
process.stdout.write(JSON.stringify(tasks[name](...rest)));
