// Paints an SVG as a PNG, with resvg. It loads nothing of Vega, so a thread for it starts quickly (painter.ts).
import { crc32, deflateSync } from 'node:zlib';
import { fontFilesFor } from './font.js';
import { fontFamily } from './theme.js';

/** Pixels per unit of the spec: sharp on dense screens. */
const zoom = 2;
/** A wider picture is drawn at less than `zoom`: many viewers refuse pictures beyond 16,384 pixels, and memory grows with the area. */
const widthPxMax = 8192;

/** Of an SVG that `toSvg` made. */
export async function svgToPng(svg: string): Promise<Buffer> {
  const { Resvg } = await import('@resvg/resvg-js');
  const font = {
    loadSystemFonts: false,
    fontFiles: fontFilesFor(svg),
    defaultFontFamily: fontFamily,
    sansSerifFamily: fontFamily,
  };
  const picture = new Resvg(svg, { font, fitTo: { mode: 'zoom', value: zoomOf(svg) } }).render();
  return encodePng(picture);
}

function zoomOf(svg: string): number {
  const widthPx = Number(/ width="([\d.]+)"/.exec(svg)?.[1]);
  return Math.min(zoom, widthPxMax / widthPx);
}

interface Pixels {
  width: number;
  height: number;
  /** Red, green, blue and opacity, a byte each, row by row. */
  pixels: Uint8Array;
}

const signature = Buffer.from([0x89, 0x50, 0x4e, 0x47, 0x0d, 0x0a, 0x1a, 0x0a]);
const bitsPerChannel = 8;
const redGreenBlueOpacity = 6;
/** From level 4 on, zlib takes three times as long for files that are a third smaller. */
const compression = { level: 3 };

/** The rows of the last picture. A system takes longer to give out new memory than the copy into it takes. */
let rows = Buffer.alloc(0);

/** Charts are plain areas, which compress as well without PNG's filters. resvg's own encoder takes ten times as long. */
function encodePng({ width, height, pixels }: Pixels): Buffer {
  const rowBytes = width * 4;
  const bytes = (rowBytes + 1) * height;
  if (rows.length !== bytes) rows = Buffer.alloc(bytes);
  // Each row begins with its filter, which stays 0: none.
  for (let row = 0; row < height; row++)
    rows.set(pixels.subarray(row * rowBytes, (row + 1) * rowBytes), row * (rowBytes + 1) + 1);
  const compressed = deflateSync(rows, compression);
  const head = Buffer.alloc(13);
  head.writeUInt32BE(width, 0);
  head.writeUInt32BE(height, 4);
  head[8] = bitsPerChannel;
  head[9] = redGreenBlueOpacity;
  return Buffer.concat([
    signature,
    chunk('IHDR', head),
    chunk('IDAT', compressed),
    chunk('IEND', Buffer.alloc(0)),
  ]);
}

/** Length, name, data, and the checksum of the last two. */
function chunk(name: string, data: Uint8Array): Buffer {
  const bytes = Buffer.alloc(data.length + 12);
  bytes.writeUInt32BE(data.length, 0);
  bytes.write(name, 4, 'latin1');
  bytes.set(data, 8);
  bytes.writeUInt32BE(crc32(bytes.subarray(4, data.length + 8)), data.length + 8);
  return bytes;
}
