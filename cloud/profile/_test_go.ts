/** Go's pprof, as a peer of the tests. */
import { execFile, spawnSync } from "node:child_process";
import { promisify } from "node:util";
import process from "node:process";

export const HAS_GO: boolean = spawnSync("go", ["version"]).status === 0;
export const NEEDS_GO: string = HAS_GO ? "" : " (needs go in PATH)";

/** Returns the total that `go tool pprof` finds, and the own value of each function. */
export async function goTop(
  source: string,
  folder: string,
  ...flags: string[]
): Promise<{ total: number; own: Map<string, number> }> {
  const { stdout } = await promisify(execFile)(
    "go",
    ["tool", "pprof", "-top", "-symbolize=none", "-nodefraction=0", "-unit=ns", ...flags, source],
    { env: { ...process.env, PPROF_TMPDIR: folder }, maxBuffer: 2 ** 26 },
  );
  const rows = [
    ...stdout.matchAll(/^ *(\d+)\w* +\S+% +\S+% +\S+ +\S+% +(.+?)(?: \(.*inline\))?$/gm),
  ];
  return {
    total: Number(/ of (\d+)\w* total/.exec(stdout)![1]),
    own: new Map(rows.map(([, value, name]) => [name!, Number(value)])),
  };
}
