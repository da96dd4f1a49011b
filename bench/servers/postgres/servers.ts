/** Fresh servers, each in a process of its own, that trust the user `postgres` on 127.0.0.1. */
import { fromFileUrl, join, toFileUrl } from "@std/path";
import { toText } from "@std/streams";
import { freePort } from "../../../_internal/testing/free_port.ts";
import { setting } from "../../../_internal/testing/settings.ts";
import { run } from "../../../orm/testdata/run.ts";

/** The folder of PostgreSQL's programs. */
export const POSTGRES_PROGRAMS: string = setting("GROUNDWORK_POSTGRES_BIN") ??
  "/usr/lib/postgresql/15/bin";

const ENGINE_SERVER = fromFileUrl(new URL("_engine_server.mjs", import.meta.url));
/** The places of a process's own times and of those of its ended children in Linux's `stat`, after the name. */
const CPU_FIELDS = { start: 11, end: 15 };
const TICKS_PER_SECOND = 100;

export interface Server extends AsyncDisposable {
  readonly port: number;
  /** The processor time so far of all its threads and processes. */
  cpuSeconds(): number;
  /** The peak resident memory so far, if it is a single process. */
  peakMemoryBytes?(): number;
  /** Stops it, and returns its counts of compilations by reason, if it has any. */
  finish?(): Promise<Record<string, number>>;
}

/** The processor time so far of a process with its threads and children. */
export function cpuSecondsOf(pid: number): number {
  try {
    const fields = Deno.readTextFileSync(`/proc/${pid}/stat`).split(") ").at(-1)!.split(" ");
    const ticks = fields.slice(CPU_FIELDS.start, CPU_FIELDS.end).map(Number);
    const children = Deno.readTextFileSync(`/proc/${pid}/task/${pid}/children`).match(/\d+/g) ?? [];
    return [...children].reduce(
      (sum, child) => sum + cpuSecondsOf(Number(child)),
      ticks.reduce((sum, count) => sum + count) / TICKS_PER_SECOND,
    );
  } catch {
    // The process has just ended, or the system is not Linux.
    return 0;
  }
}

function peakMemoryBytesOf(pid: number): number {
  const status = Deno.readTextFileSync(`/proc/${pid}/status`);
  return Number(/^VmHWM:\s*(?<kib>\d+)/m.exec(status)!.groups!.kib) * 1024;
}

/** The user of PostgreSQL's processes, which refuse to run as root. */
async function postgresUser(): Promise<{ uid?: number; gid?: number }> {
  if (Deno.uid() !== 0) return {};
  return {
    uid: Number(await run("id", ["-u", "postgres"])),
    gid: Number(await run("id", ["-g", "postgres"])),
  };
}

/** Starts PostgreSQL with the settings that `initdb` gives it. */
export async function startPostgres(port: number = freePort()): Promise<Server> {
  const folder = await Deno.makeTempDir();
  const user = await postgresUser();
  if (user.uid !== undefined) await Deno.chown(folder, user.uid, user.gid!);
  const options = { ...user, cwd: folder, stdout: "null", stderr: "null" } as const;
  const initial = ["-D", "data", "-U", "postgres", "-A", "trust", "-E", "UTF8", "--locale=C.UTF-8"];
  await run(`${POSTGRES_PROGRAMS}/initdb`, initial, options);

  const control = (...args: string[]) =>
    run(`${POSTGRES_PROGRAMS}/pg_ctl`, ["-D", "data", "-w", ...args], options);
  await control("-l", "log", "-o", `-p ${port} -h 127.0.0.1 -k ${folder}`, "start");

  const pid = parseInt(await Deno.readTextFile(join(folder, "data", "postmaster.pid")));
  return {
    port,
    cpuSeconds: () => cpuSecondsOf(pid),
    async [Symbol.asyncDispose]() {
      await control("-m", "immediate", "stop");
      await Deno.remove(folder, { recursive: true });
    },
  };
}

/**
 * Starts the engine of a clone. Node.js runs the clone's `dist/`, which `deno task pack --build` makes.
 *
 * @param runtime `deno`, or the command of a Node.js.
 * @param entry `servers/postgres` for an `EngineServer`, or `cloud/testing` for `startPostgres()`.
 */
export async function startEngine(
  clone: string,
  runtime: string,
  entry: string,
): Promise<Server> {
  const urlOf = (root: string, file: string) => toFileUrl(join(root, entry, file)).href;
  const importMap = `--import-map=${join(clone, "import_map.json")}`;
  const args = runtime !== "deno"
    ? [ENGINE_SERVER, urlOf(join(clone, "dist"), "mod.js")]
    : ["run", "-A", "--no-check", importMap, ENGINE_SERVER, urlOf(clone, "mod.ts")];
  const child = new Deno.Command(runtime === "deno" ? Deno.execPath() : runtime, {
    args,
    stdin: "piped",
    stdout: "piped",
  }).spawn();

  const output = child.stdout.getReader();
  const port = parseInt(new TextDecoder().decode((await output.read()).value));
  if (!port) throw new Error(`The engine of ${clone} has not started on ${runtime}`);
  output.releaseLock();

  const stop = async (): Promise<Record<string, number>> => {
    await child.stdin.close();
    const [counts] = await Promise.all([toText(child.stdout), child.status]);
    return JSON.parse(counts);
  };
  let stopped: ReturnType<typeof stop> | undefined;
  const finish = () => stopped ??= stop();
  return {
    port,
    cpuSeconds: () => cpuSecondsOf(child.pid),
    peakMemoryBytes: () => peakMemoryBytesOf(child.pid),
    finish,
    async [Symbol.asyncDispose]() {
      await finish();
    },
  };
}
