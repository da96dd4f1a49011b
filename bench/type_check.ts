/**
 * The CPU time of `deno check` on the README's example and on a large application, beside the same
 * on Hono, Drizzle and Zod. Ours comes from a linked clone, and from a stand-in for JSR. Needs Linux.
 *
 * Cold: Deno has the downloads, and no other cache. After an edit: `app.ts` has one more line.
 * The sides take turns, and each figure is the median of the runs.
 *
 *     deno task script bench/type_check.ts [--runs=3] [--only=TEXT] [--clone=FOLDER]
 */
import { parseArgs } from "@std/cli";
import { join, resolve } from "@std/path";
import { run } from "../.ci/_programs.ts";
import { ROOT } from "../.ci/_project.ts";
import { jsrPackages } from "../.ci/build/jsr.ts";
import { facadePackages, serveRegistry } from "../.ci/build/registry.ts";
import { formatTable } from "../_internal/cli/table.ts";
import { temporaryFolder } from "../_internal/testing/folders.ts";
import { PEER_IMPORTS, type Program, PROGRAMS } from "./_checked_programs.ts";
import { childrenMicroseconds } from "./_children_time.ts";

/** The folders of Deno's cache that hold downloads. */
const DOWNLOADS = ["npm", "remote"];

const options = parseArgs(Deno.args, { string: ["runs", "only", "clone"] });
const runs = Number(options.runs ?? 3);
const clone = resolve(options.clone ?? ROOT);

using temporary = temporaryFolder();
const packages = jsrPackages();
await using registry = serveRegistry([...packages, ...facadePackages(packages)], () => {});
const cache = join(temporary.path, "cache");
const env = { DENO_DIR: cache, JSR_URL: `http://127.0.0.1:${registry.addr.port}` };

/** A project, and the seconds that its checks took. */
interface Side {
  name: string;
  folder: string;
  cold: number[];
  edited: number[];
}

async function createSide(name: string, program: Program, config: object): Promise<Side> {
  const folder = Deno.makeTempDirSync({ dir: temporary.path });
  const files = { ...program, "deno.json": JSON.stringify(config) };
  for (const [path, text] of Object.entries(files)) {
    Deno.writeTextFileSync(join(folder, path), text);
  }

  await run(folder, [Deno.execPath(), "cache", "app.ts"], env);
  return { name, folder, cold: [], edited: [] };
}

async function timeCheck(folder: string): Promise<number> {
  const start = childrenMicroseconds();
  await run(folder, [Deno.execPath(), "check", "app.ts"], env);
  return (childrenMicroseconds() - start) / 1e6;
}

async function measure({ folder, cold, edited }: Side): Promise<void> {
  for (const { name } of [...Deno.readDirSync(cache)]) {
    if (!DOWNLOADS.includes(name)) Deno.removeSync(join(cache, name), { recursive: true });
  }
  cold.push(await timeCheck(folder));

  const line = `console.log(${edited.length});\n`;
  Deno.writeTextFileSync(join(folder, "app.ts"), line, { append: true });
  edited.push(await timeCheck(folder));
}

const median = (values: number[]) => values.toSorted((a, b) => a - b)[(values.length - 1) >> 1]!;

function formatTime(own: number[], peers: number[]): string[] {
  return [median(own).toFixed(1), (median(own) / median(peers)).toFixed(2)];
}

for (const [title, { ours, peers }] of Object.entries(PROGRAMS)) {
  if (!title.includes(options.only ?? "")) continue;
  const peer = await createSide("Hono, Drizzle and Zod", peers, { imports: PEER_IMPORTS });
  const sides = [
    peer,
    await createSide("groundwork, linked", ours, { links: [clone] }),
    await createSide("groundwork, from JSR", ours, {
      imports: { "@groundwork/std": "jsr:@groundwork/std" },
    }),
    await createSide("an empty program", { "app.ts": "export {};\n" }, {}),
  ];
  for (let turn = 0; turn < runs; turn++) {
    for (const side of sides) await measure(side);
  }

  const rows = sides.map(({ name, cold, edited }) => {
    return [name, ...formatTime(cold, peer.cold), ...formatTime(edited, peer.edited)];
  });
  const head = [title, "cold, s", "ratio", "after an edit, s", "ratio"];
  console.log(`${formatTable([head, ...rows])}\n`);
}
