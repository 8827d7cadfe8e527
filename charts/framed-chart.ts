// The frame that single-plot charts share: the image size, the header, the title of the vertical axis, and a
// note if there is nothing to draw.
import type { TopLevelSpec } from 'vega-lite';
import { boxLayer, type ChartLayer, type PlacedText, textLayer } from './chart-layer.js';
import type { RunDescription } from './describe-run.js';
import { fitText, printable, textWidth, wrapText } from './font.js';
import type { PageFact } from './page/page-run.js';
import { chartSize, inkColors, theme } from './theme.js';

interface Frame {
  title: string;
  run: RunDescription | null;
  /** The height reserved for label lanes between the axis title and the plot. */
  lanesPx: number;
  /** These override the defaults in `chartSize`. */
  leftPx?: number;
  rightPx?: number;
  heightPx?: number;
  /** The part of `lanesPx` that makes the image taller instead of the plot lower. */
  addedPx?: number;
}

export interface FrameArea {
  widthPx: number;
  heightPx: number;
  /** The position of the vertical axis title, above the plot and the lanes. */
  axisTitleXPx: number;
  axisTitleYPx: number;
}

export interface FramedPlot {
  layers: ChartLayer[];
  isEmpty: boolean;
}

/** The axis title is in the upper half of this row, clear of the top tick label. */
const axisTitleHeightPx = 34;

export function framedChart(frame: Frame, plot: (area: FrameArea) => FramedPlot): TopLevelSpec {
  const leftPx = frame.leftPx ?? chartSize.leftPx;
  const rightPx = frame.rightPx ?? chartSize.rightPx;
  const widthPx = chartSize.widthPx - leftPx - rightPx;
  const head = header(frame.title, frame.run, chartSize.widthPx);
  const topPx = head.heightPx + axisTitleHeightPx + frame.lanesPx;
  const addedPx = (frame.addedPx ?? 0) + head.factsPx;
  const heightPx = (frame.heightPx ?? chartSize.heightPx) + addedPx - topPx - chartSize.bottomPx;
  const { layers, isEmpty } = plot({
    widthPx,
    heightPx,
    axisTitleXPx: 18 - leftPx,
    axisTitleYPx: -frame.lanesPx - axisTitleHeightPx * 0.65,
  });
  return {
    $schema: 'https://vega.github.io/schema/vega-lite/v6.json',
    description: printable(frame.title),
    config: theme,
    autosize: { type: 'none' },
    padding: { left: leftPx, right: rightPx, top: topPx, bottom: chartSize.bottomPx },
    width: widthPx,
    height: heightPx,
    layer: [...layers, ...head.layers(-leftPx, -topPx), ...(isEmpty ? [noSamples(widthPx, heightPx)] : [])],
  };
}

export function noSamples(widthPx: number, heightPx: number): ChartLayer {
  return textLayer({
    text: 'no samples',
    xPx: widthPx / 2,
    yPx: heightPx / 2,
    sizePx: 15,
    color: inkColors.quiet,
    align: 'center',
  });
}

interface Header {
  heightPx: number;
  /** The part of `heightPx` that the facts about faults take. */
  factsPx: number;
  /** Returns the layers, given the image's top left corner in plot coordinates. */
  layers(leftPx: number, topPx: number): ChartLayer[];
}

const marginPx = 18;
const titleSizePx = 18;
const lineSizePx = 12;
const badgeSizePx = 12;
const reasonLinesMax = 2;

/**
 * Builds the header: the title, the run summary, and a red badge with reasons if there is a warning. It is
 * laid out manually, because Vega's title supports neither badges nor mixed colours.
 */
export function header(title: string, run: RunDescription | null, widthPx: number): Header {
  const roomPx = widthPx - 2 * marginPx;
  const warning = run?.warning ?? null;
  const badgeWidthPx = warning === null ? 0 : textWidth(warning.verdict, badgeSizePx, 'bold') + 20;
  const reasons =
    warning === null || warning.reasons === ''
      ? []
      : wrapText(warning.reasons, roomPx, reasonLinesMax, { sizePx: lineSizePx });
  const facts = factLines(run?.facts ?? [], roomPx);
  const factsPx = facts.length * factLinePx + (facts.length > 0 ? 4 : 0);
  const titleRoomPx = roomPx - (badgeWidthPx === 0 ? 0 : badgeWidthPx + 16);
  const fittedTitle = fitText(title, titleRoomPx, { sizePx: titleSizePx, face: 'bold' });

  function layers(leftPx: number, topPx: number): ChartLayer[] {
    const xPx = leftPx + marginPx;
    const texts: PlacedText[] = [
      { text: fittedTitle, xPx, yPx: topPx + 28, sizePx: titleSizePx, color: inkColors.title, bold: true },
    ];
    if (run !== null) {
      const text = fitText(run.line, roomPx, { sizePx: lineSizePx });
      texts.push({ text, xPx, yPx: topPx + 52, sizePx: lineSizePx, color: inkColors.quiet });
    }
    for (const [i, text] of reasons.entries())
      texts.push({ text, xPx, yPx: topPx + 72 + i * 17, sizePx: lineSizePx, color: inkColors.warning });
    for (const [i, fact] of facts.entries())
      texts.push({ ...fact, xPx, yPx: topPx + 76 + reasons.length * 17 + i * factLinePx });
    if (warning === null) return [textLayer(...texts)];
    const badge = {
      xPx: leftPx + widthPx - marginPx - badgeWidthPx,
      yPx: topPx + 17,
      widthPx: badgeWidthPx,
      heightPx: 22,
      color: inkColors.warning,
      radiusPx: 4,
    };
    texts.push({
      text: warning.verdict,
      xPx: badge.xPx + badgeWidthPx / 2,
      yPx: topPx + 28,
      sizePx: badgeSizePx,
      color: inkColors.paper,
      bold: true,
      align: 'center',
    });
    return [boxLayer(badge), textLayer(...texts)];
  }

  return { heightPx: (run === null ? 44 : 66) + reasons.length * 17 + factsPx, factsPx, layers };
}

const factLinePx = 19;

/** Puts the main facts first and in bold. A fact that does not fit on the current line starts a new one. */
function factLines(facts: readonly PageFact[], roomPx: number): Omit<PlacedText, 'xPx' | 'yPx'>[] {
  return [true, false].flatMap((bold) => {
    const style = bold ? ({ sizePx: 13, face: 'bold' } as const) : { sizePx: lineSizePx };
    const lines: string[] = [];
    for (const { name, text } of facts.filter(({ isMain = false }) => isMain === bold)) {
      const joined = `${lines.at(-1)}  ·  ${name}: ${text}`;
      const fits = lines.length > 0 && textWidth(joined, style.sizePx, style.face) <= roomPx;
      if (fits) lines[lines.length - 1] = joined;
      else lines.push(`${name}: ${text}`);
    }
    const color = bold ? inkColors.title : inkColors.text;
    return lines.map((line) => ({ text: fitText(line, roomPx, style), sizePx: style.sizePx, color, bold }));
  });
}
