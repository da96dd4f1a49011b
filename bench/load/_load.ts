/** What the load tests share: subjects in processes of their own, wrk, and the rows they print. */

/** A server under load. */
export interface Subject {
  port: number;
  pid: number;
  /** Resolves when the process has ended by itself. */
  ended: Promise<unknown>;
  stop: () => Promise<void>;
}

/** Starts a script of this folder, which prints its port as its first line. */
export async function startSubject(script: string, ...args: string[]): Promise<Subject> {
  const map = Deno.args.filter((argument) => argument.startsWith("--import-map"));
  const url = new URL(script, import.meta.url).href;
  return await spawnSubject(Deno.execPath(), ["run", "-A", "--no-check", ...map, url, ...args]);
}

/** The same on Node.js. */
export function startNodeSubject(script: string, ...args: string[]): Promise<Subject> {
  return spawnSubject("node", [`${import.meta.dirname}/${script}`, ...args]);
}

export async function spawnSubject(program: string, args: string[]): Promise<Subject> {
  const child = new Deno.Command(program, {
    args,
    stdin: "null",
    stdout: "piped",
    stderr: "inherit",
  }).spawn();
  const reader = child.stdout.pipeThrough(new TextDecoderStream()).getReader();
  const { value } = await reader.read();
  return {
    port: Number(value),
    pid: child.pid,
    ended: child.status,
    stop: async () => {
      child.kill();
      await reader.cancel();
      await child.status;
    },
  };
}

/** How wrk loads a subject. */
export interface WrkOptions {
  connections: number;
  seconds: number;
  /** Requests that are sent before the answers are awaited. */
  pipeline?: number;
  /** The `Host` of the requests. */
  host?: string;
  /** A body of JSON to post. */
  json?: string | undefined;
}

/** Loads a URL and returns the requests a second; fails on answers other than 2xx and on errors. */
export async function wrk(url: string, options: WrkOptions): Promise<number> {
  return (await runWrk(url, options)).perSecond;
}

/** The same, with the number of requests. */
export async function runWrk(
  url: string,
  options: WrkOptions,
): Promise<{ requests: number; perSecond: number }> {
  const args = ["-t1", `-c${options.connections}`, `-d${options.seconds}s`];
  if (options.host !== undefined) args.push("-H", `Host: ${options.host}`);
  let script: string | undefined;
  if (options.pipeline !== undefined) {
    script = await Deno.makeTempFile({ suffix: ".lua" });
    await Deno.writeTextFile(
      script,
      `init = function() local r = {} for i = 1, ${options.pipeline} do ` +
        `r[i] = wrk.format("GET") end req = table.concat(r) end\n` +
        `request = function() return req end\n`,
    );
  } else if (options.json !== undefined) {
    script = await Deno.makeTempFile({ suffix: ".lua" });
    await Deno.writeTextFile(script, `wrk.method = "POST"\nwrk.body = [==[${options.json}]==]\n`);
    args.push("-H", "Content-Type: application/json");
  }
  if (script !== undefined) args.push("-s", script);
  const { stdout } = await new Deno.Command("wrk", { args: [...args, url] }).output();
  if (script !== undefined) await Deno.remove(script);
  const output = new TextDecoder().decode(stdout);
  if (/Non-2xx|Socket errors/.test(output)) throw new Error(`wrk met errors:\n${output}`);
  return {
    requests: Number(/(\d+) requests in/.exec(output)?.[1]),
    perSecond: Number(/Requests\/sec:\s+([\d.]+)/.exec(output)?.[1]),
  };
}

/** Prints a row of the table that `deno task bench` makes; a ratio above 1 is in our favour. */
export function printRow(
  group: string,
  ours: number,
  peer: string,
  peerValue: number,
  unit = "requests/s",
  coldRatio?: number,
): void {
  const ratio = ours / peerValue;
  console.log(JSON.stringify({ group, ours, peer, peerValue, ratio, coldRatio, unit }));
}
