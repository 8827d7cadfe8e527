// Adds the user's title to a finished chart and fits it into the requested size. This works on the SVG, so it is
// the same for every chart, and the chart's own header still names the store, the load and the verdict.

import { wrapText } from './font.js';
import { svgSize } from './paint.js';
import { html } from './report/html.js';
import { fontFamily, inkColors } from './theme.js';

export interface Presentation {
  title?: string | undefined;
  /** The size of the image. The chart keeps its proportions, and is centred if a height is given. */
  size?: { widthPx: number; heightPx?: number } | undefined;
}

const titleStyle = { sizePx: 24, face: 'bold' } as const;
const linePx = 32;

export function presentChart(svg: string, { title, size }: Presentation): string {
  if (!title && size === undefined) return svg;
  const own = svgSize(svg);
  const lines = title ? wrapText(title, own.widthPx - 36, 3, titleStyle) : [];
  const titlePx = title ? lines.length * linePx + 10 : 0;
  const wholePx = own.heightPx + titlePx;
  const widthPx = size?.widthPx ?? own.widthPx;
  const heightPx = size?.heightPx ?? Math.round((wholePx * widthPx) / own.widthPx);
  const texts = lines.map((line, i) => html`<text x="18" y="${6 + (i + 1) * linePx}">${line}</text>`);
  return html`<svg xmlns="http://www.w3.org/2000/svg" width="${widthPx}" height="${heightPx}" viewBox="0 0 ${widthPx} ${heightPx}">
<rect width="100%" height="100%" fill="${inkColors.paper}"/>
<svg width="${widthPx}" height="${heightPx}" viewBox="0 0 ${own.widthPx} ${wholePx}">
<g font-family="${fontFamily}" font-size="${titleStyle.sizePx}" font-weight="bold" fill="${inkColors.title}">${texts}</g>
<g transform="translate(0,${titlePx})">${{ html: svg }}</g>
</svg>
</svg>`.html;
}
