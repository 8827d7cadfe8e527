// Paints an SVG as a PNG, with resvg. It loads nothing of Vega, so a thread for it starts quickly (painter.ts).
import { fontFilesFor } from './font.js';
import { encodePng } from './png.js';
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
