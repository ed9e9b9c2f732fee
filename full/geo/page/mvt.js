// Decodes the parts of a Mapbox Vector Tile (version 2.1) that geo sends: layers of polygons with
// string properties. A tile is a Protocol Buffers message.
'use strict';

const tileExtent = 4096; // the width and height of a tile in its own coordinates

const wireType = { varint: 0, fixed64: 1, lengthDelimited: 2 };
const geometryCommand = { moveTo: 1, closePath: 7 }; // the only other command is LineTo

class ProtobufReader {
  constructor(bytes) {
    this.bytes = bytes;
    this.offset = 0;
  }

  // readVarint multiplies instead of shifting, because JavaScript's shifts have only 32 bits.
  readVarint() {
    let value = 0;
    for (let weight = 1; ; weight *= 128) {
      const byte = this.bytes[this.offset++];
      value += (byte & 127) * weight;
      if (byte < 128) return value;
    }
  }

  // readZigzag reads a signed number in zigzag encoding, where the varints 0, 1, 2, 3 stand for 0,
  // -1, 1, -2.
  readZigzag() {
    const n = this.readVarint();
    return n % 2 ? -(n + 1) / 2 : n / 2;
  }

  readString(end) {
    return new TextDecoder().decode(this.bytes.subarray(this.offset, end));
  }

  readPackedVarints(end) {
    const values = [];
    while (this.offset < end) values.push(this.readVarint());
    return values;
  }

  // readMessage reads fields up to the given end offset, and calls handlers[fieldNumber] for each.
  // The handler of a varint receives its value. Any other handler receives the offset at which its
  // field ends, and reads the content itself. Fields without a handler are skipped.
  readMessage(end, handlers) {
    while (this.offset < end) {
      const tag = this.readVarint();
      const type = tag & 7;
      const handler = handlers[tag >> 3];
      if (type === wireType.varint) {
        const value = this.readVarint();
        handler?.(value);
        continue;
      }
      const fixedLength = type === wireType.fixed64 ? 8 : 4;
      const length = type === wireType.lengthDelimited ? this.readVarint() : fixedLength;
      const fieldEnd = this.offset + length;
      handler?.(fieldEnd);
      this.offset = fieldEnd;
    }
  }
}

// decodeTile returns an object that maps each layer's name to a Map of its regions by ID. A region
// has the feature's properties, and its outline as a Path2D in tile coordinates.
//
// A region that crosses the antimeridian is cut there, but the cut must not look like a border.
// hiddenEdges therefore lists the tile's edges that are on the antimeridian. It maps the x of each
// such edge to an x outside the tile. A segment that runs along the edge is moved to that outer x,
// where it is not visible.
function decodeTile(bytes, hiddenEdges) {
  const reader = new ProtobufReader(bytes);
  const layers = {};
  // In vector_tile.proto, field 3 of a tile is a layer.
  reader.readMessage(bytes.length, {
    3: (end) => {
      const { name, regions } = readLayer(reader, end, hiddenEdges);
      layers[name] = new Map(regions.map((region) => [region.id, region]));
    },
  });
  return layers;
}

function readLayer(reader, layerEnd, hiddenEdges) {
  let name = '';
  const regions = [];
  const keys = [];
  const values = [];
  reader.readMessage(layerEnd, {
    1: (end) => (name = reader.readString(end)),
    2: (end) => regions.push(readFeature(reader, end, hiddenEdges)),
    3: (end) => keys.push(reader.readString(end)),
    4: (end) => values.push(readStringValue(reader, end)),
  });
  // A feature's tags are pairs of indexes into the layer's keys and values.
  for (const region of regions) {
    const { tags } = region;
    for (let i = 0; i < tags.length; i += 2) region[keys[tags[i]]] = values[tags[i + 1]];
  }
  return { name, regions };
}

// readStringValue returns a property's value, or undefined if it is not a string.
function readStringValue(reader, valueEnd) {
  let value;
  reader.readMessage(valueEnd, { 1: (end) => (value = reader.readString(end)) });
  return value;
}

function readFeature(reader, featureEnd, hiddenEdges) {
  const feature = { featureID: 0, tags: [], path: null };
  reader.readMessage(featureEnd, {
    1: (id) => (feature.featureID = id),
    2: (end) => (feature.tags = reader.readPackedVarints(end)),
    4: (end) => (feature.path = readGeometry(reader, end, hiddenEdges)),
  });
  return feature;
}

// readGeometry returns a polygon's rings as one path. See decodeTile for hiddenEdges.
function readGeometry(reader, end, hiddenEdges) {
  const path = new Path2D();
  let ringStart;
  let previous; // the last point, and whether the segment that led to it is hidden
  const moveTo = (x, y) => {
    path.moveTo(x, y);
    ringStart = { x, y };
    previous = { x, y, isHidden: false };
  };
  const lineTo = (x, y) => {
    const isHidden = x === previous.x && x in hiddenEdges;
    if (isHidden !== previous.isHidden) {
      // Step sideways out of the tile, or back to its edge.
      path.lineTo(isHidden ? hiddenEdges[x] : previous.x, previous.y);
    }
    path.lineTo(isHidden ? hiddenEdges[x] : x, y);
    previous = { x, y, isHidden };
  };

  // A header has the command in its low three bits, and the number of points in the other bits.
  // Each point is relative to the previous one.
  let x = 0;
  let y = 0;
  while (reader.offset < end) {
    const header = reader.readVarint();
    const command = header & 7;
    if (command === geometryCommand.closePath) {
      lineTo(ringStart.x, ringStart.y);
      path.closePath();
      continue;
    }
    for (let remaining = header >> 3; remaining > 0; remaining--) {
      x += reader.readZigzag();
      y += reader.readZigzag();
      if (command === geometryCommand.moveTo) moveTo(x, y);
      else lineTo(x, y);
    }
  }
  return path;
}
