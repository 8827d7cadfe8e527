// Makes a JVM write /tmp/perf-PID.map, from which perf reads the names of compiled methods.
import { existsSync } from 'node:fs';
import { readFile, rm } from 'node:fs/promises';
import { reasonOf } from '../../../platform/rkv-error.js';
import { readProc } from '../../stores/process-tree.js';
import { jvmCommands, jvmFile } from './jvm-attach.js';

export interface JvmPerfMap {
  /** Says what the JVM's code is and how to name it, if the JVM wrote no map. */
  readonly symbolAdvice?: string;
  /** True if the JVM is known to omit frame pointers. */
  readonly omitsFramePointers: boolean;
  /** Removes the map, unless it existed before. */
  remove(): Promise<void>;
}

const command = 'Compiler.perfmap';

/** The map lists the methods that are compiled at this moment, so it is written after the run. This never rejects. */
export async function writeJvmPerfMap(pid: number): Promise<JvmPerfMap> {
  const path = jvmFile(pid, (id) => `perf-${id}.map`);
  const existed = existsSync(path);
  const remove = async (): Promise<void> => {
    if (!existed) await rm(path, { force: true }).catch(() => {});
  };
  const without = (symbolAdvice: string): JvmPerfMap => ({ symbolAdvice, omitsFramePointers: false, remove });
  try {
    if (!(await knowsCommand(pid)))
      return without('Java code that this JVM cannot list for perf. Run the store on OpenJDK 17 or newer');
    const [, flags] = await jvmCommands(pid, [command, 'VM.flags']);
    return { omitsFramePointers: !flags!.includes('+PreserveFramePointer'), remove };
  } catch (error) {
    return without(
      `Java code, and rkv could not ask the JVM for its names (${reasonOf(error)}). Start Java without -XX:+DisableAttachMechanism and with a writable /tmp, and run rkv as the same user`,
    );
  }
}

/** Older JVMs and OpenJ9 are left alone, because they react differently to an attempt to attach. */
async function knowsCommand(pid: number): Promise<boolean> {
  const library = / (\/.*\/libjvm\.so)/.exec(readProc(`${pid}/maps`))?.[1];
  return library !== undefined && (await readFile(`/proc/${pid}/root${library}`)).includes(command);
}
