// The runs and sweeps that `rkv ui` serves. The folder is read again for each listing, so that new results appear.
// An ID is a path relative to the folder, but it is only ever looked up among the results that were found, so a
// request cannot name any other path.
import { existsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { basename, join, relative, resolve } from 'node:path';
import {
  type PageComparison,
  type PageRun,
  type RunEntry,
  type SweepEntry,
  toneOf,
} from '../../charts/page/page-run.js';
import { loadText } from '../../charts/stored-page-run.js';
import { RkvError, reasonOf } from '../../platform/rkv-error.js';
import { readJson } from '../../results/read-run.js';
import { plannedRuns, type Sweep, sweepFileName, sweepSchema } from '../../results/sweep.js';
import { cellName, sweepTitle } from '../../results/sweep-text.js';
import { readRuns, type StoredRun } from '../experiments/stored-runs.js';
import type { StoredRuns } from '../report/live/page-server.js';
import { readPageRun, summaryOf } from '../report/live/stored-run.js';
import { type ListedRun, pageComparison } from './ui-comparison.js';

export class ResultsFolder implements StoredRuns {
  readonly #base: string;
  /**
   * The runs that have been listed so far. A run in a sweep is named after its store and its parameter
   * values.
   */
  readonly #runs = new Map<string, ListedRun>();

  constructor(base: string) {
    this.#base = base;
  }

  /** Returns a message for each run or sweep that cannot be read. */
  async damaged(): Promise<string[]> {
    const [runs, sweeps] = await Promise.all([readRuns(this.#base, { nested: true }), this.#readSweeps()]);
    return [...runs.damaged, ...sweeps.damaged];
  }

  async list(sweepId?: string): Promise<RunEntry[]> {
    if (sweepId === undefined) {
      const { runs } = await readRuns(this.#base, { nested: true });
      return runs.map((run) => this.#entryOf(run, run.results.run.name));
    }
    const folder = (await this.#sweepFolders()).get(sweepId);
    if (folder === undefined) throw new RkvError(`there is no sweep ${sweepId} in ${this.#base}`);
    const sweep = await readSweep(folder);
    const names = new Map(
      sweep.runs.map((run) => [
        join(folder, run.folder ?? ''),
        `${cellName(sweep, run)}, repeat ${run.repeat}`,
      ]),
    );
    const below = join(folder, 'runs');
    const runs = existsSync(below) ? (await readRuns(below, { nested: true })).runs : [];
    // Runs that `--resume` discarded are still on disk, but are not part of the sweep.
    return runs
      .filter((run) => names.has(run.folder))
      .map((run) => this.#entryOf(run, names.get(run.folder)));
  }

  async sweeps(): Promise<SweepEntry[]> {
    return (await this.#readSweeps()).entries;
  }

  async sweepReport(id: string): Promise<string | undefined> {
    const folder = (await this.#sweepFolders()).get(id);
    if (folder === undefined) return undefined;
    const { sweepReportOf } = await import('../../charts/sweep/draw-sweep.js');
    return sweepReportOf(await readSweep(folder));
  }

  async read(id: string): Promise<PageRun> {
    const { folder, name } = await this.#requireRun(id);
    const run = await readPageRun(folder);
    return { ...run, id, title: name ?? run.title };
  }

  async compare(ids: readonly string[]): Promise<PageComparison> {
    const runs: ListedRun[] = [];
    for (const id of ids) runs.push(await this.#requireRun(id));
    return pageComparison(runs);
  }

  async folderOf(id: string): Promise<string | undefined> {
    return (await this.#sweepFolders()).get(id) ?? (await this.#findRun(id))?.folder;
  }

  /**
   * Lists the runs first if needed, because a browser may request a bookmarked run before it requests the
   * list.
   */
  async #findRun(id: string): Promise<ListedRun | undefined> {
    if (!this.#runs.has(id)) await this.list();
    if (!this.#runs.has(id))
      for (const [sweepId, folder] of await this.#sweepFolders())
        if (!relative(folder, join(this.#base, id)).startsWith('..')) await this.list(sweepId);
    return this.#runs.get(id);
  }

  async #requireRun(id: string): Promise<ListedRun> {
    const run = await this.#findRun(id);
    if (run === undefined) throw new RkvError(`there is no run ${id} in ${this.#base}`);
    return run;
  }

  #idOf(folder: string): string {
    return relative(this.#base, folder) || basename(resolve(folder));
  }

  #entryOf({ folder, results }: StoredRun, name: string | undefined): RunEntry {
    const { run, config, target, verdict } = results;
    const id = this.#idOf(folder);
    this.#runs.set(id, { folder, name, runId: run.id });
    return {
      id,
      name: name ?? null,
      tags: run.tags ?? [],
      startedAt: run.startedAt,
      store: target.description,
      load: loadText(config),
      ...summaryOf(results),
      verdict: verdict.kind,
    };
  }

  /** Maps IDs to folders. The base folder may be a sweep itself. Symbolic links such as `current` are skipped. */
  async #sweepFolders(): Promise<Map<string, string>> {
    const entries = await readdir(this.#base, { withFileTypes: true });
    const below = entries.filter((entry) => entry.isDirectory()).map(({ name }) => join(this.#base, name));
    const folders = [this.#base, ...below].filter((folder) => existsSync(join(folder, sweepFileName)));
    return new Map(folders.map((folder) => [this.#idOf(folder), folder]));
  }

  async #readSweeps(): Promise<{ entries: SweepEntry[]; damaged: string[] }> {
    const entries: SweepEntry[] = [];
    const damaged: string[] = [];
    for (const [id, folder] of await this.#sweepFolders())
      try {
        entries.push(sweepEntry(id, await readSweep(folder)));
      } catch (error) {
        damaged.push(reasonOf(error));
      }
    return { entries: entries.sort((a, b) => b.startedAt.localeCompare(a.startedAt)), damaged };
  }
}

function readSweep(folder: string): Promise<Sweep> {
  return readJson(join(folder, sweepFileName), sweepSchema);
}

function sweepEntry(id: string, sweep: Sweep): SweepEntry {
  const { startedAt, load, answer, cautions, runs, conclusion } = sweep;
  return {
    id,
    title: sweepTitle(sweep),
    startedAt,
    load,
    answer: answer[0] ?? '',
    cautions,
    runs: runs.length,
    plannedRuns: plannedRuns(sweep),
    headline: conclusion.headline,
    tone: toneOf(conclusion),
  };
}
