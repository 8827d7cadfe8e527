// Rasterizes an SVG to PNG with resvg. This module does not import Vega, so the painter thread starts quickly.
import { fontFiles } from './font.js';
import { fontFamily } from './theme.js';

/** Two pixels per SVG unit keep charts sharp on high-density screens. */
const zoom = 2;
/** Wider charts get a lower zoom: many viewers reject images over 16,384 pixels, and memory grows with the area. */
const widthPxMax = 8192;

/** Converts an SVG from `toSvg` to the bytes of a PNG file. */
export async function svgToPng(svg: string): Promise<Buffer> {
  const { Resvg } = await import('@resvg/resvg-js');
  const font = {
    loadSystemFonts: false,
    fontFiles: Object.values(fontFiles),
    defaultFontFamily: fontFamily,
    sansSerifFamily: fontFamily,
  };
  return new Resvg(svg, { font, fitTo: { mode: 'zoom', value: zoomOf(svg) } }).render().asPng();
}

function zoomOf(svg: string): number {
  const widthPx = Number(/ width="([\d.]+)"/.exec(svg)?.[1]);
  return Math.min(zoom, widthPxMax / widthPx);
}
