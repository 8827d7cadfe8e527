// The paths of the pages. IDs may contain slashes, so they are always encoded.

export function runPath(id: string): string {
  return `/runs/${encodeURIComponent(id)}`;
}

export function comparePath(ids: readonly string[]): string {
  return `/compare?${new URLSearchParams(ids.map((id) => ['run', id]))}`;
}

/** `id` names a run or a series. */
export function filePath(id: string, file: string): string {
  return `/files/${encodeURIComponent(id)}/${file}`;
}

export function seriesRunsPath(id: string): string {
  return `/runs?series=${encodeURIComponent(id)}`;
}
