/** Compares files with their entries of the index, from the last to the first. */
import type { StatRequest } from "./stat_thread.ts";

const thread = self as unknown as Pick<Worker, "onmessage">;

/** Other names have to be decoded first, which is left to the main thread. */
const NOT_PLAIN = /[^ -~]/;

function infoOf(path: string): Deno.FileInfo | undefined {
  try {
    return Deno.lstatSync(path);
  } catch {
    // The main thread finds out why.
    return undefined;
  }
}

function secondsOf(time: Date | null): number {
  return Math.floor((time?.getTime() ?? 0) / 1000) | 0;
}

/** Compares with the values that `StatThread` lists, modulo 2^32 as the index keeps them. */
function isAsExpected(info: Deno.FileInfo, expected: Int32Array, at: number): boolean {
  return info.isFile &&
    expected[at] === (info.mode! & 0o100 ? 0o100755 : 0o100644) &&
    expected[at + 1] === (info.size | 0) &&
    expected[at + 2] === (info.ino! | 0) &&
    expected[at + 3] === (info.uid! | 0) &&
    expected[at + 4] === (info.gid! | 0) &&
    expected[at + 5] === secondsOf(info.mtime) &&
    expected[at + 6] === secondsOf(info.ctime);
}

thread.onmessage = ({ data: { root, paths, expected, matches } }: MessageEvent<StatRequest>) => {
  const names = paths.split("\0");
  const fields = expected.length / names.length;
  for (let at = names.length - 1; at >= 0; at--) {
    const info = NOT_PLAIN.test(names[at]!) ? undefined : infoOf(`${root}/${names[at]}`);
    if (info && isAsExpected(info, expected, at * fields)) Atomics.store(matches, at, 1);
  }
};
