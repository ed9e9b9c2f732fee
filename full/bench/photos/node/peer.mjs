// Performs the photos example's conversions with the npm package sharp. Each input line names a
// step. After each step, it prints the CPU time that this process has used so far, in microseconds.
import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import sharp from 'sharp';

sharp.cache(false);

// Like the example, this writes 4:2:0 JPEGs with the standard Huffman tables.
function convert(photo, width, quality) {
  return sharp(photo)
    .rotate()
    .resize({ width, height: 2048, fit: 'inside', withoutEnlargement: true })
    .jpeg({ quality, chromaSubsampling: '4:2:0', optimiseCoding: false })
    .toBuffer();
}

const photo = readFileSync(process.argv[2]);
let stored, large;
for await (const step of createInterface({ input: process.stdin })) {
  if (step === 'upload') stored = await convert(photo, 2048, 90);
  else if (step === '1200') large = await convert(stored, 1200, 80);
  else await convert(large, 320, 80);
  const { user, system } = process.cpuUsage();
  console.log(String(user + system));
}
