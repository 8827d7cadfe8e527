// From a chart as Vega-Lite describes it to SVG (by vega), PNG (paint.ts) and a file. The same spec gives the same bytes on
// every machine: nothing here reads a clock, a screen or a system font.
// Vega is loaded with the first chart. It takes a third of a second, which no command that draws nothing should pay.

import { setImmediate } from 'node:timers/promises';
import type { TopLevelSpec } from 'vega-lite';
import { RkvError } from '../platform/rkv-error.js';
import { writeWholeFile } from '../results/write-whole-file.js';
import { type FontFace, textWidth } from './font.js';
import { svgToPng } from './paint.js';

/** The text of an SVG file. */
export async function toSvg(spec: TopLevelSpec): Promise<string> {
  const { vega, vegaLite } = await loadVega();
  // Vega releases what a view held only in later turns of the event loop, so charts drawn back to back would
  // pile up to hundreds of megabytes.
  await setImmediate();
  const view = new vega.View(vega.parse(vegaLite.compile(spec).spec), { renderer: 'none' });
  try {
    return await view.toSVG();
  } finally {
    view.finalize();
  }
}

/** The bytes of a PNG file. */
export async function toPng(spec: TopLevelSpec): Promise<Buffer> {
  return svgToPng(await toSvg(spec));
}

interface VegaModules {
  vega: typeof import('vega');
  vegaLite: typeof import('vega-lite');
}

/** The part of vega's text measuring that is public but missing from its typings. */
interface TextMetrics {
  width(item: TextItem, text: unknown): number;
}

interface TextItem {
  fontSize?: number;
  fontWeight?: string | number;
}

let loading: Promise<VegaModules> | undefined;

function loadVega(): Promise<VegaModules> {
  loading ??= load();
  return loading;
}

async function load(): Promise<VegaModules> {
  const [vega, vegaLite] = await Promise.all([import('vega'), import('vega-lite')]);
  const { textMetrics } = vega as unknown as { textMetrics: TextMetrics };
  // Without a canvas vega guesses 0.8 em a character, 40 % too wide; with one it would depend on the machine.
  textMetrics.width = (item, text) => textWidth(String(text ?? ''), item.fontSize ?? 11, faceOf(item));
  return { vega, vegaLite };
}

function faceOf(item: TextItem): FontFace {
  return item.fontWeight === 'bold' || Number(item.fontWeight) >= 600 ? 'bold' : 'regular';
}

/** Replaces the file at once; throws ChartError with the reason where that fails. */
export async function writeChart(path: string, png: Uint8Array): Promise<void> {
  await writeWholeFile(path, png).catch((cause: NodeJS.ErrnoException) => {
    const reason = reasons[cause.code ?? ''] ?? cause.message;
    throw new ChartError(`${path} cannot be written: ${reason}`, { cause });
  });
}

const reasons: Readonly<Record<string, string>> = {
  ENOENT: 'its folder does not exist',
  ENOTDIR: 'its folder is a file',
  EISDIR: 'it is a folder',
  EACCES: 'this user may not write there',
  EROFS: 'this user may not write there',
  ENOSPC: 'the disk is full',
};

/** A wrong request for charts, in one sentence; with the exit code of every wrong configuration. */
export class ChartError extends RkvError {
  override readonly name = 'ChartError';
}
