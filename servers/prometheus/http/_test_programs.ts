/** Starts Prometheus, its relatives and our server as programs of their own, each on 127.0.0.1. */
import { join } from "@std/path";
import { freePort } from "../../../_internal/testing/free_port.ts";
import { STD_FLAGS } from "../../../_internal/testing/deno.ts";
import { isInstalled } from "../../../_internal/testing/programs.ts";
import { until } from "../../../_internal/testing/until.ts";
import { type Form, formOf } from "./_test_client.ts";

export interface Program extends AsyncDisposable {
  readonly url: string;
  readonly pid: number;
}

/** The end of the name of a test that needs these programs: empty, unless one is missing. */
export function missing(...names: string[]): string {
  const name = names.find((name) => !isInstalled(name));
  return name === undefined ? "" : ` (ignored: needs ${name})`;
}

/** Starts a program and waits until `readyPath` responds. Disposal kills it with SIGKILL. */
export async function startProgram(
  command: string,
  args: string[],
  port: number,
  readyPath: string,
): Promise<Program> {
  const child = new Deno.Command(command, { args, stdin: "null", stdout: "null", stderr: "piped" })
    .spawn();
  const errors = new Response(child.stderr).text(), url = `http://127.0.0.1:${port}`;
  let hasEnded = false;
  const ended = child.status.then(() => hasEnded = true);
  const stop = async () => {
    if (!hasEnded) child.kill("SIGKILL");
    await Promise.all([ended, errors]);
  };
  try {
    await until(`the start of ${command}`, async () => {
      if (hasEnded) throw new Error(`${command} has ended: ${(await errors).slice(-2_000)}`);
      const response = await fetch(url + readyPath).catch(() => undefined);
      await response?.body?.cancel();
      return response?.ok;
    });
  } catch (error) {
    await stop();
    throw error;
  }
  return { url, pid: child.pid, [Symbol.asyncDispose]: stop };
}

/** Writes a configuration as JSON, which is YAML too. */
export function writeConfig(folder: string, config: object): string {
  const path = join(folder, `${crypto.randomUUID()}.yml`);
  Deno.writeTextFileSync(path, JSON.stringify(config));
  return path;
}

export function startPrometheus(folder: string, config: object = {}): Promise<Program> {
  const port = freePort();
  return startProgram(
    "prometheus",
    [
      `--config.file=${writeConfig(folder, config)}`,
      `--storage.tsdb.path=${join(folder, "prometheus")}`,
      `--web.listen-address=127.0.0.1:${port}`,
      "--web.enable-remote-write-receiver",
      "--web.enable-admin-api",
      "--scrape.discovery-reload-interval=100ms",
    ],
    port,
    "/-/ready",
  );
}

export function startOurs(dataDir: string, port: number = freePort()): Promise<Program> {
  const source = `import { TimeSeriesServer } from "${import.meta.resolve("./server.ts")}";
    await TimeSeriesServer.start(${JSON.stringify({ port, dataDir, admin: true })});`;
  return startProgram(Deno.execPath(), ["eval", ...STD_FLAGS, source], port, "/-/ready");
}

/** Posts a form below `/api/v1/`, and returns the body of the response. It throws unless that is a success. */
export async function ask({ url }: { url: string }, path: string, form: Form = {}) {
  const response = await fetch(`${url}/api/v1/${path}`, { method: "POST", body: formOf(form) });
  const text = await response.text();
  if (!response.ok) throw new Error(`${url} refused ${JSON.stringify(form)}: ${text}`);
  return JSON.parse(text || "{}");
}

export async function send({ url }: { url: string }, body: Uint8Array<ArrayBuffer>): Promise<void> {
  const headers = { "content-encoding": "snappy", "content-type": "application/x-protobuf" };
  const response = await fetch(`${url}/api/v1/write`, { method: "POST", body, headers });
  const text = await response.text();
  if (!response.ok) throw new Error(`${url} refused a write: ${text}`);
}
